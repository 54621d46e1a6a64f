# Prints a node's mark and cordon, and succeeds when the controller is done with the node. A node that the
# controller never upgraded may stay cordoned.

node=${node?}

. upgrade-plan.sh # from the caller

# One call reads both objects; each path exists in only one of them.
helix_row='{.items[*].status.latestHash}|{.items[*].metadata.labels.plan\.upgrade\.cattle\.io/'$plan'}'
helix_row=$helix_row'|{.items[*].spec.unschedulable}|{.items[*].metadata.annotations.helix\.infra/before-upgrade}'
helix_row=$(helix_own get "plans.upgrade.cattle.io/$plan" "node/$node" -o jsonpath="$helix_row") || exit 1
IFS='|' read -r latest mark cordoned before <<END
$helix_row
END
echo "label ${mark:-none}, cordoned=$cordoned"
[ -n "$latest" ] && [ "$latest" = "$mark" ] && { ! "$uncordons" || [ "$cordoned" != true ] || [ -z "$before" ]; }
