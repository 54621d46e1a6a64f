# Shell functions that detect a running kubelet by its unit and its Lease.
#
# The conditions of a Node are no such evidence: they may come from a snapshot or from an earlier process, and a kubelet
# reports unchanged conditions only every five minutes (k3s pkg/daemons/agent/agent.go, `NodeStatusReportFrequency`).

. kubectl.sh
. api-time.sh
. unit-process.sh

# `helix_is_starting UNIT` succeeds if the process runs, but has not reported to systemd that it is ready.
helix_is_starting() { [ "$(systemctl show -p SubState "$1")" = SubState=start ]; }

helix_has_process() { systemctl is-active --quiet "$1" || helix_is_starting "$1"; }

# `helix_lease_is_renewed NODE TIME [KUBECONFIG]` succeeds if the kubelet has renewed its lease since a time, in seconds
# since 1970. A kubelet may read its own lease (kubernetes plugin/pkg/auth/authorizer/node/node_authorizer.go).
helix_lease_is_renewed() {
  helix_renewed=$(helix_kubectl_within 15 ${3:+--kubeconfig "$3"} -n kube-node-lease get lease "$1" \
    -o 'jsonpath={.spec.renewTime}') && [ -n "$helix_renewed" ] && [ "$(helix_api_time "$helix_renewed")" -ge "$2" ]
}

# `helix_kubelet_is_running NODE UNIT [KUBECONFIG]` succeeds if the unit's current process has renewed the lease.
helix_kubelet_is_running() {
  helix_has_process "$2" && helix_started=$(helix_start_time "$2") && [ -n "$helix_started" ] || return 1
  helix_started=$(helix_api_time "$helix_started") || return 1
  # A start in the future means that the clock was set back. A lease lasts 40 s.
  [ "$helix_started" -le "$(date +%s)" ] || helix_started=$(($(date +%s) - 40))
  # The previous process may have renewed the lease in the second in which this one started.
  helix_lease_is_renewed "$1" "$((helix_started + 1))" "${3-}"
}

# `helix_ready_report NODE UNIT [KUBECONFIG]` prints when the unit's current process last reported the node as ready, in
# seconds since 1970. It fails if the status of the node is not ready, or may be from an earlier process.
helix_ready_report() (
  started=$(helix_api_time "$(helix_start_time "$2")") &&
    heartbeat=$(helix_kubectl_within 15 ${3:+--kubeconfig "$3"} get node "$1" \
      -o 'jsonpath={range .status.conditions[?(@.type=="Ready")]}{.status} {.lastHeartbeatTime}{end}') &&
    [ "${heartbeat% *}" = True ] && reported=$(helix_api_time "${heartbeat#* }") && [ "$reported" -gt "$started" ] &&
    echo "$reported"
)
