# Deletes the nodes of the elastic group that have been unreachable for five minutes. Prints kubectl's output.
#
# cluster-autoscaler terminates instances, and leaves their nodes to a cloud controller. That of k3s reports every
# instance as existing (k3s pkg/cloudprovider/instances.go, `InstanceExists`).

label=${label?}

set -e
. kubectl.sh
ready='.status.conditions[?(@.type=="Ready")]'
nodes=$(helix_kubectl get nodes -l "$label" \
  -o "jsonpath={range .items[*]}{.metadata.name} {$ready.status} {$ready.lastTransitionTime}{\"\\n\"}{end}")
printf '%s\n' "$nodes" | while read -r node status since; do
  [ "$status" = Unknown ] || continue
  [ "$(date -d "$since" +%s)" -lt $(($(date +%s) - 300)) ] || continue
  helix_kubectl delete node "$node" --ignore-not-found --wait=false
done
