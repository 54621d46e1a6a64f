# `helix_diagnose_chart` prints why a chart is not ready. It takes the arguments of `helix_chart`, and
# `ChartRollout.knownErrors` matches its lines.

. rollout-state.sh
. chart-state.sh
. pod-diagnosis.sh

# shellcheck disable=SC2154  # The variables are those of rollout-state.sh and chart-state.sh.
helix_diagnose_chart() {
  helix_job=helm-install-$2
  helix_states=$(helix_kubectl -n "$1" get jobs --field-selector "metadata.name=$helix_job" \
    -o jsonpath="$helix_state_path") || exit 1
  helix_read_state "$helix_states"
  helix_chart "$@"
  if [ -z "$helix_object$complete" ] || [ -n "$outdated" ]; then
    echo "the Job $helix_job has not been created for the current chart"
  elif [ -n "$undeployed" ]; then
    echo "the Job $helix_job completed without deploying the release, which is $undeployed"
  elif [ "$complete" = True ]; then
    for helix_workload in $behind; do
      echo "$helix_workload is not rolled out"
      helix_workload=${helix_workload#*/}
      helix_diagnose_pods "${helix_workload%/*}" "${helix_workload#*/}"
    done
  elif [ "$suspended" = true ] && [ "$failed" != True ]; then
    echo "the Job $helix_job is still suspended"
  else
    echo "the Job $helix_job is not complete; read its log: kubectl -n $1 logs job/$helix_job"
    helix_diagnose_pods "$1" "$helix_job"
    # The Job's log traces its commands with their `--set` values, so only the last error is printed
    # (k3s-io/klipper-helm `entry`). A container that has just restarted has the error in its previous log.
    for helix_previous in true false; do
      helix_kubectl -n "$1" logs "job/$helix_job" --tail=50 --previous=$helix_previous \
        --pod-running-timeout=1s 2>/dev/null
    done | awk '
      /^[+]/ { more = 0 }
      /^(Error: |Release status is )/ { error = ""; more = 5 }
      more-- > 0 && NF { error = error " " $0 }
      END { if (error != "") print "helm:" error }'
  fi
}
