# Functions that evaluate the rollout of an object. CHECK is a case of `ObjectRollout.Check`.

# The jsonpath that prints one line for each object of a list; see `ObjectRollout.stateColumns`.
helix_state_path=${helix_state_path?}

# `helix_read_state LINE` sets the variables that the other functions read. All are empty for a missing object.
helix_read_state() {
  # shellcheck disable=SC2034  # chart-state.sh reads `created` and `deleted`.
  IFS='|' read -r helix_object generation seen created deleted type wanted updated all available ready now next \
    phase complete failed established accepted condition judged stalled reason message <<HELIX_STATE
$1
HELIX_STATE
  # Each report changes its own spec (controlplaneio-fluxcd/flux-operator fluxreport_controller.go).
  case $helix_object in FluxReport/*) judged='' ;; esac
}

helix_is_observed() { [ "${seen:-0}" -ge "${generation:-1}" ]; }

# `helix_is_ready CHECK` succeeds if the rollout is complete.
helix_is_ready() {
  case $1 in
  deployment)
    helix_is_observed && [ "${updated:-0}" -ge "${wanted:-1}" ] &&
      [ "${all:-0}" -le "${updated:-0}" ] && [ "${available:-0}" -ge "${updated:-0}" ] ;;
  daemonSet)
    helix_is_observed && [ "${updated:-0}" -ge "${wanted:-0}" ] && [ "${available:-0}" -ge "${wanted:-0}" ] ;;
  statefulSet)
    helix_is_ready partitionedStatefulSet && { [ "$now" = "$next" ] || [ "${updated:-0}" -ge "${wanted:-1}" ]; } ;;
  partitionedStatefulSet) helix_is_observed && [ "${ready:-0}" -ge "${wanted:-1}" ] ;;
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
  deployment) helix_is_observed && [ "$reason" = ProgressDeadlineExceeded ] ;;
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
  deployment) case $reason in "" | NewReplicaSetAvailable | DeploymentPaused) false ;; esac ;;
  daemonSet) [ "${updated:-0}" -lt "${wanted:-0}" ] ;;
  statefulSet) [ "$now" != "$next" ] || [ "${all:-0}" -lt "${wanted:-1}" ] ;;
  job | definition) helix_has_failed "$1" ;;
  chart) [ "$complete" != True ] ;;
  *) false ;;
  esac
}

# `helix_progress CHECK NAME` prints the state for a user.
helix_progress() {
  case $1 in
  deployment) echo "${updated:-0} of ${wanted:-1} pods updated, ${available:-0} available; $message" ;;
  daemonSet) echo "${updated:-0} of ${wanted:-0} pods updated, ${available:-0} available" ;;
  statefulSet | partitionedStatefulSet)
    echo "${updated:-0} of ${wanted:-1} pods updated, ${ready:-0} ready" ;;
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
