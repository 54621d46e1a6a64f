# Restarts the containers of a node after a restore, and first an agent's k3s if that is older than the restore too.
#
# It exits with the status of `helix_restart_containers`; 2 also means that k3s is not running.

node=${node?}
# `server` or `agent`.
role=${role?}
# Whether to exit with 75 instead of 2, which defers the restart to the next apply.
may_defer=${may_defer?}

. data-dir.sh
. kubectl.sh
. node-health.sh
. service-files.sh
. restore-record.sh
. container-restart.sh
. verify-binary.sh

unit=$(helix_k3s_service "$role").service

# Waits three minutes for a k3s that is starting.
await_service() {
  polls=0
  until helix_service_is_active "$unit"; do
    polls=$((polls + 1))
    # A unit is also briefly inactive during a restart.
    if [ "$polls" -ge 90 ] || { [ "$polls" -ge 3 ] && [ "$(systemctl is-active "$unit")" = inactive ]; }; then
      echo "$unit is not running on $node"
      return 2
    fi
    sleep 2
  done
}

# The kubelet, kube-proxy and flannel watch the API too. A server was stopped for the restore.
restart_old_agent() {
  [ "$role" = agent ] || return 0
  started=$(helix_start_time "$unit")
  if [ -n "$started" ] && [ "$(date -u -d "$started" +%s)" -gt "$restored" ]; then return 0; fi
  echo "restarting $unit on $node"
  helix_verify_binary && systemctl --no-block restart "$unit" || return 2
  await_service
}

restored=$(helix_pending_restore) || exit 1
[ -n "$restored" ] || exit 0
status=0
await_service && restart_old_agent && helix_restart_containers "$node" || status=$?
[ "$status" = 2 ] && $may_defer || exit "$status"
exit 75
