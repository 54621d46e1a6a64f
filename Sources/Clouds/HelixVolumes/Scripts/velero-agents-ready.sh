# Succeeds if Velero's node agent is missing only on nodes that are not ready.
#
# Velero aborts the restore of a pod whose node has no running agent (vmware-tanzu/velero pkg/podvolume/restorer.go).

namespace=${namespace?}

set -e
. kubectl.sh # from the caller
agents=$(helix_kubectl -n "$namespace" get daemonset node-agent \
  -o jsonpath='{.status.numberReady} {.status.desiredNumberScheduled}')
nodes=$(helix_kubectl get nodes -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}')
down=$(printf '%s\n' "$nodes" | grep -cvx True) || true
[ "${agents% *}" -gt 0 ]
[ $((${agents% *} + down)) -ge "${agents#* }" ]
