# Deletes the Jobs that upgrade to another version than the UpgradePlan, then marks all nodes again, which restores
# the scheduling state of the Jobs' nodes.

# The nodes whose Jobs are deleted, separated by spaces.
nodes=${nodes?}

set -e
. upgrade-nodes.sh # from the caller

helix_rows=$(helix_obsolete_jobs '{.metadata.name}|{.metadata.labels.upgrade\.cattle\.io/node}')
printf '%s\n' "$helix_rows" | while IFS='|' read -r job job_node; do
  if helix_lists "$nodes" "$job_node"; then helix_own delete job --ignore-not-found "$job"; fi
done

. mark-upgrade-nodes.sh # from the caller
