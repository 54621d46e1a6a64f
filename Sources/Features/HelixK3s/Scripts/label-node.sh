# Sets and removes the labels and taints of a node, and records in an annotation which of them helix-infra manages.

node=${node?}
# Arguments of `kubectl label` and `kubectl taint`. Commas separate the items of a list.
labels=${labels?}
taints=${taints?}
# The taints to remove, as `KEY:EFFECT`.
removed_taints=${removed_taints?}
# The argument of `kubectl annotate` before and after the change; empty if there is nothing to record. New names are
# recorded first and old ones dropped last, so that an interrupted run leaves no unrecorded label or taint. A taint that
# is never restored is recorded last, because it would otherwise count as lost after an interruption.
annotation_before=${annotation_before?}
annotation_after=${annotation_after?}
# The longest wait until evicted pods are replaced, in seconds; 0 for none.
wait=${wait?}

. kubectl.sh
. evicted-pods.sh

# `overwrite COMMAND LIST` runs a kubectl command on the node with the items of a list, unless it is empty.
overwrite() {
  [ -n "$2" ] || return 0
  # shellcheck disable=SC2086  # The list is split at its commas.
  helix_kubectl "$1" node "$node" --overwrite $2 >/dev/null
}

annotate() { [ -z "$1" ] || helix_kubectl annotate node "$node" --overwrite "$1" >/dev/null; }

[ "$wait" = 0 ] || ready_pods=$(helix_ready_pods)
set -f
IFS=,
annotate "$annotation_before"
overwrite label "$labels"
overwrite taint "$taints"
for taint in $removed_taints; do
  # kubectl refuses to remove a taint that does not exist.
  if helix_kubectl get node "$node" -o jsonpath='{range .spec.taints[*]}{.key}:{.effect}{"\n"}{end}' |
    grep -qxF "$taint"
  then
    helix_kubectl taint node "$node" "$taint-" >/dev/null
  fi
done
annotate "$annotation_after"
[ "$wait" = 0 ] || helix_await_replacements "$node" "$ready_pods" "$wait"
