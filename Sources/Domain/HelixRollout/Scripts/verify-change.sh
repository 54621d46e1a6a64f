# Verifies a change on a node that has passed the checks of node-health.sh.
#
# The functions take a BASELINE, the path of the file of workloads.sh. That of rollout-checks.sh is BASELINE.checks.

. data-dir.sh
. workloads.sh
. rollout-checks.sh # from the caller
. node-lease.sh

# `helix_before_change NODE BASELINE` records the workloads and the user's checks that pass.
helix_before_change() {
  [ -e "$2.checks" ] || helix_checks_before "$2.checks" || return 1
  helix_save_baseline "$1" "$2"
}

# helix_forget_baseline BASELINE
helix_forget_baseline() { rm -f "$1" "$1.checks"; }

# `helix_verify_change NODE UNIT BASELINE SECONDS [LIMIT [OBSERVED]]` watches a canary for that time, or any other node
# for 0 seconds, and then waits for its workloads. LIMIT can shorten the observation of such another node if it has no
# pods. OBSERVED is the part of these times for which the caller has already seen the node healthy.
# Exits of k3s before the call do not count. On failure it sets `helix_failure` and returns:
#
#     1, 2  The workloads or the user's checks failed.
#     3     The API is unreachable.
#     4     k3s exited or the node is no longer Ready, so the log of k3s may have the cause.
helix_verify_change() {
  helix_start_observation "$2"
  helix_delay=$helix_pressure_delay
  if [ "$4" = 0 ] && [ "${5:-$helix_delay}" -lt "$helix_delay" ] && ! grep -qsE '^(ready|active)[|]' "$3"; then
    helix_delay=$5
  fi
  helix_observed=${6:-0}
  helix_delay=$((helix_delay > helix_observed ? helix_delay - helix_observed : 0))
  helix_earliest=$(($(helix_uptime) + helix_delay))
  if [ "$4" -gt 0 ]; then
    helix_exit_message='k3s exited on the canary'
    helix_watch_canary "$@" || return
  elif [ ! -e "$3" ]; then
    # There is nothing to compare in the meantime, but k3s may still exit.
    sleep "$helix_delay"
  fi
  helix_await_workloads "$1" "$2" "$3" all "$helix_earliest"
}

# `helix_start_observation UNIT` precedes a series of calls to `helix_poll_node`.
helix_start_observation() {
  helix_restarts=$(systemctl show -p NRestarts "$1") helix_unready_since=''
  helix_exit_message='k3s exited during the health check'
}

# `helix_poll_node NODE UNIT BASELINE SCOPE` sets `helix_status` and `helix_failure` to the result of
# `helix_compare_workloads`, or to status 4 of `helix_verify_change`. It fails with that status if waiting cannot help.
helix_poll_node() {
  helix_status=0
  helix_failure=$(helix_compare_workloads "$@") || helix_status=$?
  if [ "$(systemctl show -p NRestarts "$2")" != "$helix_restarts" ] || ! helix_has_process "$2"; then
    helix_status=4 helix_failure=$helix_exit_message
  elif [ "$helix_status" = 5 ]; then
    helix_unready_since=${helix_unready_since:-$(helix_uptime)}
    [ "$(($(helix_uptime) - helix_unready_since))" -lt "$helix_ready_timeout" ] || helix_status=4
  else
    helix_unready_since=''
  fi
  case $helix_status in 1 | 4) return "$helix_status" ;; esac
}

# `helix_await_workloads NODE UNIT BASELINE SCOPE EARLIEST` waits until the comparison passes, at an uptime of EARLIEST
# or later. It fails like `helix_verify_change`.
helix_await_workloads() {
  helix_deadline=$(($(helix_uptime) + helix_pod_timeout)) helix_is_reported=false
  while :; do
    helix_polled=$(helix_uptime)
    helix_poll_node "$@" || return
    if [ "$helix_status" = 0 ]; then
      [ -e "$3" ] && [ "$helix_polled" -lt "$5" ] || return 0
    elif [ "$helix_polled" -ge "$helix_deadline" ]; then
      return "$((helix_status == 5 ? 4 : helix_status))"
    elif ! $helix_is_reported; then
      echo "waiting until $1 and its workloads have recovered"
      helix_is_reported=true
    fi
    sleep 2
  done
}

# `helix_watch_canary NODE UNIT BASELINE SECONDS` succeeds if k3s does not exit, no pod is evicted, the user's checks
# pass, and the kubelet still renews its lease at the end.
helix_watch_canary() {
  echo "watching canary $1 for $4 s"
  # A new kubelet reports pods as not ready until their probes pass, and their Services have no endpoints meanwhile
  # (kubernetes pkg/kubelet/prober/worker.go). The user's checks would fail for that reason alone.
  if [ -e "$3.checks" ]; then
    helix_await_workloads "$1" "$2" "$3" all "$helix_earliest" || return
    helix_observed=0
  fi
  helix_end=$(($(helix_uptime) + $4 - helix_observed))
  while :; do
    sleep 2
    helix_poll_node "$1" "$2" "$3" all || return
    if ! helix_failure=$(helix_checks_poll "$3.checks"); then
      # `BackgroundScript.quotePrefix` keeps the output of a check from being diagnosed as an error of k3s.
      helix_failure=$(printf '%s\n' "$helix_failure" | sed '2,$s/^/> /')
      return 1
    fi
    [ "$(helix_uptime)" -lt "$helix_end" ] || break
  done
  helix_await_lease "$1"
}

# `helix_await_lease NODE` waits for a recent renewal of the lease. Time in which the API is unreachable does not count
# against the kubelet.
# shellcheck disable=SC2034,SC2154  # Callers read helix_failure, and data-dir.sh sets helix_data.
helix_await_lease() {
  helix_end=$(($(helix_uptime) + 20))
  helix_deadline=$((helix_end + helix_pod_timeout))
  # The clock is read each time, because it may be set back.
  until helix_lease_is_renewed "$1" "$(($(date +%s) - 40))" "$helix_data/agent/kubelet.kubeconfig" 2>/dev/null; do
    [ -n "$helix_renewed" ] || helix_end=$(($(helix_uptime) + 20))
    if [ "$(helix_uptime)" -ge "$helix_end" ]; then
      helix_failure='the kubelet on the canary stopped renewing its lease'
      return 4
    elif [ "$(helix_uptime)" -ge "$helix_deadline" ]; then
      helix_failure="cannot read the lease of $1 from the API"
      return 3
    fi
    sleep 2
  done
}
