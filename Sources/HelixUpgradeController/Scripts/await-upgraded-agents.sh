# Succeeds when nodes report the target version, are ready and are schedulable again; prints those that are not.

# Separated by spaces.
nodes=${nodes?}

. upgrade-plan.sh

helix_read_tag
helix_hash=$(helix_done_mark)
helix_row='{.metadata.name}|{.status.nodeInfo.kubeletVersion}|{.status.conditions[?(@.type=="Ready")].status}'
helix_row=$helix_row'|{.spec.unschedulable}|{.metadata.labels.plan\.upgrade\.cattle\.io/'$plan'}'
helix_rows=$(helix_kubectl get nodes -o jsonpath="{range .items[*]}$helix_row"'{"\n"}{end}') || exit 1
helix_left=$(printf '%s\n' "$helix_rows" | while IFS='|' read -r node version ready cordoned mark; do
  helix_lists "$nodes" "$node" || continue
  # The controller marks a node when it uncordons it.
  if ! helix_is_target "$version" || [ "$ready" != True ] ||
    { "$uncordons" && [ "$cordoned" = true ] && [ "$mark" != "$helix_hash" ]; }
  then
    echo "$node runs $version, Ready=$ready${cordoned:+, cordoned}"
  fi
done)
printf '%s\n' "$helix_left"
[ -n "$helix_tag" ] && [ -z "$helix_left" ]
