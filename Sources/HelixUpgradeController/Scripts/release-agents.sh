# Lets the controller upgrade the agents that run another version.
#
# It runs after the UpgradePlan has its new target. Before that, an agent without a mark would get a Job for the
# previous version.

set -e
. upgrade-nodes.sh

helix_read_tag
[ -n "$helix_tag" ] || exit 0
helix_nodes=$(helix_plan_nodes '')
printf '%s\n' "$helix_nodes" | while IFS='|' read -r node version mark hold ready _; do
  if [ -z "$node" ] || helix_is_target "$version" || helix_is_skipped "$node" "$ready"; then continue; fi
  if [ -z "$mark" ] || [ "$hold" = "$plan" ]; then helix_label "$node" due; fi
  if [ "$hold" = "$plan" ]; then helix_annotate "$node" helix.infra/holds-plan-; fi
done
