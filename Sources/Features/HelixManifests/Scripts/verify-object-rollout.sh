# Fails if an object's rollout has failed, and prints the diagnosis and the progress to stderr.

# For a chart, the arguments of `helix_chart`.
set -- "$@"

. read-rollout.sh # from the caller
. pod-diagnosis.sh
. chart-diagnosis.sh

if helix_has_failed "$check"; then
  (
    if [ "$check" = chart ]; then
      helix_diagnose_chart "$@"
    elif [ -n "$namespace" ]; then
      helix_diagnose_pods "$namespace" "$name"
    fi
  ) >&2 || true
  helix_progress "$check" "$name" >&2
  exit 1
fi
