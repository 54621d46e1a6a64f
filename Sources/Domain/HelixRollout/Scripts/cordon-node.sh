# Cordons a node and records in an annotation that helix-infra did so. A node that is cordoned already is not changed.

node=${node?}
# The value of the annotation: `upgrade`, `update`.
purpose=${purpose?}

set -e
. kubectl.sh

state=$(helix_kubectl get node "$node" \
  -o jsonpath='cordoned={.spec.unschedulable} for={.metadata.annotations.helix\.infra/cordoned}')
case $state in
'cordoned=true for=') echo "$node is already cordoned and will stay cordoned" ;;
'cordoned=true for='*) ;;
*)
  # One patch, so that an interrupted run leaves no cordon without its annotation.
  helix_kubectl patch node "$node" --type merge \
    -p '{"metadata":{"annotations":{"helix.infra/cordoned":"'"$purpose"'"}},"spec":{"unschedulable":true}}' ;;
esac
