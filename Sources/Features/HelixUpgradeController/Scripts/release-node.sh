# Releases the hold on a node, so that the controller upgrades it. An autoscaler may have removed the node.
#
# A failed Job of the node is deleted only now, because the controller replaces it at once.

node=${node?}

set -e
. upgrade-nodes.sh # from the caller

helix_delete_jobs "$node" Failed
# HOLD|BEFORE|CORDONED; the last is `true` if a user has cordoned the node, and longer if helix-infra has.
helix_row='{.metadata.annotations.helix\.infra/holds-plan}|{.metadata.annotations.helix\.infra/before-upgrade}'
helix_node=$(helix_kubectl get node "$node" --ignore-not-found \
  -o jsonpath="$helix_row"'|{.spec.unschedulable}{.metadata.annotations.helix\.infra/cordoned}')
if [ "${helix_node%%|*}" = "$plan" ]; then
  # While a node is held, only a user cordons it.
  if "$uncordons"; then
    case ${helix_node#*|} in
    '|true') helix_annotate "$node" --overwrite helix.infra/before-upgrade=cordoned ;;
    '|'*) helix_annotate "$node" --overwrite helix.infra/before-upgrade=open ;;
    esac
  fi
  # The controller creates no Job while an earlier one exists, such as one that has not restarted k3s.
  helix_failed=$helix_ended
  helix_delete_jobs "$node" Complete
  helix_ended=$helix_failed$helix_ended
  helix_label "$node" due
  helix_annotate "$node" helix.infra/holds-plan-
fi
[ -z "$helix_ended" ] || helix_requeue
