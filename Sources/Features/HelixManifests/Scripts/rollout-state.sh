# Functions that evaluate the rollout of an object. CHECK is a case of `ObjectRollout.Check`.

# The jsonpath of the columns that follow those of a workload; see `ObjectRollout.appendedColumns`.
helix_state_columns=${helix_state_columns?}

. workload-rollout.sh

# The jsonpath that prints one line for each object of a list.
# shellcheck disable=SC2034  # The callers read it.
helix_state_path="{range .items[*]}$helix_workload_row$helix_state_columns"'{"\n"}{end}'

# `helix_read_state LINE` sets the variables that the other functions read. All are empty for a missing object.
helix_read_state() {
  helix_read_workload "$1"
  # shellcheck disable=SC2034  # The functions for charts read `created`, `deleted` and `suspended`.
  IFS='|' read -r created deleted suspended type phase complete failed established accepted condition judged stalled \
    reason message <<HELIX_STATE
$helix_appended
HELIX_STATE
  # Each report changes its own spec (controlplaneio-fluxcd/flux-operator fluxreport_controller.go).
  case $helix_object in FluxReport/*) judged='' ;; esac
}

# `helix_is_ready CHECK` succeeds if the rollout is complete.
helix_is_ready() {
  case $1 in
  deployment | daemonSet | statefulSet) helix_is_rolled_out ;;
  job) [ "$complete" = True ] ;;
  chart) [ "$complete" = True ] && [ -z "${behind-}" ] ;;
  definition) [ "$established" = True ] ;;
  namespace) [ "$phase" = Active ] ;;
  existence) [ -n "$helix_object" ] ;;
  # Some kinds record the generation only in the condition (controlplaneio-fluxcd/flux-operator api/v1).
  condition | retriedCondition) [ "${seen:-${judged:-$generation}}" = "$generation" ] && [ "$condition" = True ] ;;
  # A ready check has only the name of a repository, not its type.
  helmRepository) helix_is_ready condition || [ "$type" = oci ] ;;
  *) false ;;
  esac
}

# `helix_has_failed CHECK` succeeds if the controller reports a failure.
helix_has_failed() {
  case $1 in
  deployment) helix_has_exceeded_deadline ;;
  job | chart) [ "$failed" = True ] ;;
  definition) [ "$accepted" = False ] ;;
  condition | retriedCondition | helmRepository)
    # The object's own observedGeneration lags until it is ready or stalled, so that of the condition counts.
    [ "${judged:-$generation}" = "$generation" ] || return 1
    [ "$stalled" != True ] || return 0
    # An object that waits for others has not failed (fluxcd/pkg apis/meta/conditions.go, and the reasons of
    # kustomize-controller and source-controller).
    [ "$1" != condition ] && [ "$condition" = False ] &&
      case $reason in *Progressing* | DependencyNotReady | SourceNotReady | ArtifactFailed | NoArtifact) false ;; esac ;;
  *) false ;;
  esac
}

# `helix_is_unfinished CHECK` succeeds if the last rollout never completed. Pods that come and go after a complete
# rollout do not change the result.
helix_is_unfinished() {
  case $1 in
  # The controller keeps NewReplicaSetAvailable until the next rollout (kubernetes/kubernetes
  # pkg/controller/deployment/progress.go).
  deployment) case $progress in "" | NewReplicaSetAvailable | DeploymentPaused) false ;; esac ;;
  daemonSet) [ "${updated:-0}" -lt "$expected" ] ;;
  statefulSet)
    # The revisions differ for as long as a partition holds pods back.
    if [ "${partition:-0}" -gt 0 ]
    then [ "${updated:-0}" -lt "$expected" ]
    else { [ "$now" != "$next" ] || [ "${all:-0}" -lt "${wanted:-0}" ]; } && ! helix_is_rolled_out; fi ;;
  job | definition) helix_has_failed "$1" ;;
  chart) [ "$complete" != True ] ;;
  *) false ;;
  esac
}

helix_workload_progress() {
  helix_updates="${updated:-0} of $expected pods updated"
  case ${helix_object:+$1} in
  "") echo 'does not exist yet' ;;
  deployment) echo "$helix_updates, ${available:-0} available; $message" ;;
  daemonSet) echo "$helix_updates, ${available:-0} of ${wanted:-0} available" ;;
  statefulSet) echo "$helix_updates, ${ready:-0} of ${wanted:-0} ready" ;;
  esac
}

# `helix_progress CHECK NAME` prints the state for a user.
helix_progress() {
  case $1 in
  deployment | daemonSet | statefulSet) helix_workload_progress "$1" ;;
  job) echo "Job $2: ${reason:-not complete} $message" ;;
  chart)
    helix_result=${reason:-${complete:+complete}}
    echo "Job $2: ${helix_result:-not complete}${message:+: $message}${behind:+; not ready: $behind}" ;;
  definition) echo "established: ${established:-not yet}; $message" ;;
  namespace) echo "${phase:-no phase yet}" ;;
  existence) echo "${helix_object:-does not exist yet}" ;;
  condition | retriedCondition | helmRepository) echo "${reason:-no Ready condition yet}: $message" ;;
  esac
}
