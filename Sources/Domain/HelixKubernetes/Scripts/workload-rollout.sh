# The rule that decides whether a Deployment, DaemonSet or StatefulSet is rolled out.
#
# It follows `kubectl rollout status` (kubernetes/kubectl v0.34 pkg/polymorphichelpers/rollout_status.go). kubectl
# rejects the `OnDelete` strategy, under which no controller updates pods. Such a workload only needs all its pods to
# be up.

# The jsonpath of a workload's row; see `WorkloadRollout.columns`. A caller can append columns.
helix_workload_row=${helix_workload_row?}

# `helix_read_workload ROW` sets a variable for each column, `helix_appended` to the caller's columns, and `expected` to
# the number of pods that the controller updates.
helix_read_workload() {
  # shellcheck disable=SC2034  # The caller reads `helix_appended`.
  IFS='|' read -r helix_object generation seen wanted updated all available ready now next strategy partition \
    progress helix_appended <<HELIX_WORKLOAD
$1
HELIX_WORKLOAD
  expected=${wanted:-0}
  case $helix_object in StatefulSet/*) expected=$((expected > ${partition:-0} ? expected - ${partition:-0} : 0)) ;; esac
  [ "$strategy" != OnDelete ] || expected=0
}

helix_is_observed() { [ "${seen:-0}" -ge "${generation:-1}" ]; }

helix_has_exceeded_deadline() { helix_is_observed && [ "$progress" = ProgressDeadlineExceeded ]; }

# Succeeds if the workload exists and its rollout is complete.
helix_is_rolled_out() {
  helix_is_observed || return 1
  case $helix_object in
  Deployment/*)
    ! helix_has_exceeded_deadline && [ "${updated:-0}" -ge "$expected" ] &&
      [ "${all:-0}" -le "${updated:-0}" ] && [ "${available:-0}" -ge "${updated:-0}" ] ;;
  DaemonSet/*) [ "${updated:-0}" -ge "$expected" ] && [ "${available:-0}" -ge "${wanted:-0}" ] ;;
  StatefulSet/*)
    [ "${ready:-0}" -ge "${wanted:-0}" ] || return 1
    # The API sets no default partition if the manifest has only the strategy's type.
    if [ "$strategy" = RollingUpdate ] && [ -z "$partition" ]
    then [ "$now" = "$next" ]
    else [ "${updated:-0}" -ge "$expected" ]; fi ;;
  *) false ;;
  esac
}
