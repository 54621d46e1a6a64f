# Prints a row for each `pod` of the controller's Jobs, the last `log` lines of the newest failed pod, and a row for
# each disruption `budget` and each `unrestarted` node.
#
# A Job that fails repeatedly leaves a pod each time, so one call lists them all and one reads a log. The containers
# of k3s-upgrade leave no message in their status.

# The jsonpaths of the rows; `UpgradeBlockers` parses their cells.
pod_rows=${pod_rows?}
budget_rows=${budget_rows?}

. kubectl.sh
. unrestarted-nodes.sh

if helix_served; then
  helix_pods=$(helix_kubectl -n system-upgrade get pods -l upgrade.cattle.io/plan -o jsonpath="$pod_rows")
  printf '%s\n' "$helix_pods"
  helix_pod=$(printf '%s\n' "$helix_pods" | awk -F '\t' '
    $4 == "Failed" && $5 >= at { at = $5; pod = $1; sub(/^pod /, "", pod) }
    END { print pod }')
  [ -z "$helix_pod" ] || helix_kubectl -n system-upgrade logs "$helix_pod" --all-containers --tail=10 2>/dev/null |
    awk -v pod="$helix_pod" '{ print "log " pod "\t" $0 }'
  helix_kubectl get poddisruptionbudgets.policy -A -o jsonpath="$budget_rows"
  helix_unrestarted_nodes '' '' | sed 's/^/unrestarted /'
fi
true
