# Protects the elastic nodes that have volumes, and deletes the others once they have been unreachable for five
# minutes. Prints kubectl's output.
#
# cluster-autoscaler terminates instances, and leaves their nodes to a cloud controller. That of k3s reports every
# instance as existing (k3s pkg/cloudprovider/instances.go, `InstanceExists`).
#
# cluster-autoscaler ignores a volume without a pod, and also terminates an instance whose node was deleted.

label=${label?}

set -e
. kubectl.sh
protection=cluster-autoscaler.kubernetes.io/scale-down-disabled
# Distinguishes this script's protection from a user's.
mark=helix.infra/has-volumes
ready='.status.conditions[?(@.type=="Ready")]'
fields="{.metadata.name}|{$ready.status}|{$ready.lastTransitionTime}"
fields=$fields'|{.metadata.annotations.cluster-autoscaler\.kubernetes\.io/scale-down-disabled}'
fields=$fields'|{.metadata.annotations.helix\.infra/has-volumes}'
nodes=$(helix_kubectl get nodes -l "$label" -o "jsonpath={range .items[*]}$fields{\"\\n\"}{end}")
[ -n "$nodes" ] || exit 0
# A retained volume keeps its data when a user removes `claimRef` to bind it again.
retained='{.items[?(@.spec.persistentVolumeReclaimPolicy=="Retain")].spec.nodeAffinity}'
affinities=$(helix_kubectl get persistentvolumes -o "jsonpath={.items[?(@.spec.claimRef)].spec.nodeAffinity}$retained")
printf '%s\n' "$nodes" | while IFS='|' read -r node status since is_protected is_marked; do
  case $affinities in *"\"$node\""*)
    [ "$is_protected" = true ] || helix_kubectl annotate node "$node" --overwrite "$protection=true" "$mark=true"
    continue ;;
  esac
  if [ -n "$is_marked" ]; then
    helix_kubectl annotate node "$node" "$protection-" "$mark-"
  elif [ "$is_protected" = true ]; then
    continue
  fi
  [ "$status" = Unknown ] || continue
  [ "$(date -d "$since" +%s)" -lt $(($(date +%s) - 300)) ] || continue
  helix_kubectl delete node "$node" --ignore-not-found --wait=false
done
