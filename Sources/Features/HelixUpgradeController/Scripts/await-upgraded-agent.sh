# Succeeds when an agent reports the target version, is ready and is schedulable again; otherwise prints its state.

node=${node?}

. upgrade-plan.sh # from the caller

helix_read_tag
helix_row='{.status.nodeInfo.kubeletVersion}|{.status.conditions[?(@.type=="Ready")].status}'
helix_row=$helix_row'|{.spec.unschedulable}|{.metadata.labels.plan\.upgrade\.cattle\.io/'$plan'}'
helix_row=$(helix_kubectl get node "$node" --ignore-not-found -o jsonpath="$helix_row") || exit 1
# An autoscaler may remove a drained node.
[ -n "$helix_row" ] || exit 0
IFS='|' read -r version ready cordoned mark <<END
$helix_row
END
# The controller marks a node when it uncordons it.
if [ -z "$helix_tag" ] || ! helix_is_target "$version" || [ "$ready" != True ] ||
  { "$uncordons" && [ "$cordoned" = true ] && [ "$mark" != "$(helix_done_mark)" ]; }
then
  echo "$node runs $version, Ready=$ready${cordoned:+, cordoned}"
  exit 1
fi
