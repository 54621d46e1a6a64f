# Deletes the restored pods whose `restore-wait` container has not finished, if a controller replaces them.
#
# That container runs as user 1000 by default, and never sees its marker on a volume with mode 0700, although the files
# are restored (velero-io/velero#10046 and #3876).

# The restored namespaces.
set -- "$@"

set -e
. kubectl.sh # from the caller
row='{.metadata.name}|{.metadata.ownerReferences[?(@.controller==true)].kind}'
row=$row'|{.spec.initContainers[?(@.name=="restore-wait")].name}'
row=$row'|{.status.initContainerStatuses[?(@.name=="restore-wait")].state.terminated.exitCode}'

waiting_pods() {
  rows=$(helix_kubectl -n "$1" get pods -o jsonpath="{range .items[*]}$row"'{"\n"}{end}') || return
  printf '%s\n' "$rows" | awk -F '|' '$2 != "" && $3 != "" && $4 != "0" { print $1 }'
}

has_waited=false
for namespace; do
  pods=$(waiting_pods "$namespace")
  # A container that can see its marker gets time to exit, because a new pod would lack the restored emptyDir volumes.
  if [ -n "$pods" ] && ! $has_waited; then
    sleep 10
    has_waited=true
    pods=$(waiting_pods "$namespace")
  fi
  # shellcheck disable=SC2086  # Each name is one word.
  [ -z "$pods" ] || helix_kubectl -n "$namespace" delete pods $pods --ignore-not-found --wait=false
done
