# Uncordons a node if helix-infra cordoned it, and removes the cordon state that a controller upgrade recorded.

node=${node?}
# Whether to keep the cordon if another node can run the node's pods.
only_if_needed=${only_if_needed?}

set -e
. kubectl.sh

# Succeeds if another node is ready, is not cordoned, and has no NoSchedule or NoExecute taint that this node lacks.
# Kubernetes sets the node.kubernetes.io taints for conditions, so this node's pods need not tolerate them.
has_alternative() {
  row='{.metadata.name}|{.status.conditions[?(@.type=="Ready")].status}|{.spec.unschedulable}|{.spec.taints[*]}{"\n"}'
  nodes=$(helix_kubectl get nodes -o jsonpath="{range .items[*]}$row{end}") || exit 1
  printf '%s\n' "$nodes" | awk -F '|' -v node="$node" '
    function is_tolerated(taints,  list, i) {
      for (i = split(taints, list, " "); i > 0; i--) {
        if (list[i] ~ /"effect":"PreferNoSchedule"/) continue
        if (list[i] ~ /"key":"node[.]kubernetes[.]io/ || !index(own, list[i])) return 0
      }
      return 1
    }
    { gsub(/,"timeAdded":"[^"]*"/, "") }
    $1 "" == node { own = $4; next }
    $2 == "True" && $3 != "true" { others[$1] = $4 }
    END { for (name in others) if (is_tolerated(others[name])) exit 0; exit 1 }'
}

purpose=$(helix_kubectl get node "$node" --ignore-not-found -o jsonpath='{.metadata.annotations.helix\.infra/cordoned}')
[ -n "$purpose" ] || exit 0
if "$only_if_needed" && has_alternative; then exit 0; fi
helix_kubectl patch node "$node" --type merge -p \
  '{"metadata":{"annotations":{"helix.infra/cordoned":null,"helix.infra/before-upgrade":null}},"spec":{"unschedulable":null}}'
