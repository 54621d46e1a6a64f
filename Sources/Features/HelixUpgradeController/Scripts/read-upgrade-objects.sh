# Prints a row for each `node`, `plan` and `job` and for the `controller`, then `whole`; or `silent` if the API does
# not answer.

# The jsonpaths of the rows; `UpgradeObjects` parses their cells.
node_rows=${node_rows?}
plan_rows=${plan_rows?}
job_rows=${job_rows?}
controller_row=${controller_row?}

. kubectl.sh

if helix_served && helix_kubectl get nodes -o jsonpath="$node_rows" &&
  helix_kinds=$(helix_kubectl get crd plans.upgrade.cattle.io --ignore-not-found -o name) &&
  { [ -z "$helix_kinds" ] || helix_kubectl get plans.upgrade.cattle.io -A -o jsonpath="$plan_rows"; } &&
  helix_kubectl -n system-upgrade get jobs -l upgrade.cattle.io/plan -o jsonpath="$job_rows" &&
  helix_kubectl -n system-upgrade get deployment system-upgrade-controller --ignore-not-found \
    -o jsonpath="$controller_row"
then
  echo whole
else
  echo silent
fi
