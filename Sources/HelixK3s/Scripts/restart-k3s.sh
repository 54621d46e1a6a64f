# Restarts k3s with its staged files, checks the health of the node, and rolls back if the check fails.
#
# It runs in the background with `set -eu`, so it also completes if SSH disconnects. It prints what it waits for, and
# after a failure the last lines of the log of k3s. Its exit statuses are those of `K3sRestart.Failure`:
#
#    0  The node is healthy with the new files.
#   81  The change was rolled back, and the node is healthy again.
#   82  The change was rolled back, and the node is still unhealthy.
#   83  The node is unhealthy but keeps the change, because its etcd member is healthy.
#   84  The node is unhealthy, and there is nothing to roll back.
#   85  Nothing was changed, because the SQLite datastore could not be saved.
#
# A staged file is FILE.next, and the backup of the file that it replaces is FILE.old. The rollback log has one line
# for each replaced file: `old FILE`, or `none FILE` if it did not exist. The line `back` means that a rollback has
# started. With this log, the next run resumes after a power loss at any point.

host=${host?}
node=${node?}
# `server` or `agent`, and the name of its unit without `.service`.
role=${role?}
service=${service?}
# The version that the node must report; empty if any is accepted.
version=${version?}
# False if the user installs the network plugin.
has_network=${has_network?}
# The paths of the staged files without `.next`, separated by spaces, and a digest of their contents.
files=${files?}
digest=${digest?}
# The files among them that are deleted instead of replaced.
removed=${removed?}
# False if the old files would not work once k3s has run with the new ones.
can_roll_back=${can_roll_back?}
# The rotation that this restart completes: `certificates`, `authorities`, or empty.
rotation=${rotation?}
# The seconds for which a canary must stay healthy; 0 on other nodes.
watch=${watch?}
# The longest wait for a healthy node, in seconds.
longest=${longest?}
# Log messages with a known cause, and those among them from which k3s never recovers; one on each line.
known_errors=${known_errors?}
fatal_errors=${fatal_errors?}
# True if an interrupted run has restarted k3s and the node has been healthy since, so that only `commit` is left.
commit_only=${commit_only?}
# For an upgrade of a server with SQLite: the start of the path of its snapshot, and whether a rollback restores the
# data `always` or `if-needed`. The prefix is empty for any other restart.
snapshot_prefix=${snapshot_prefix?}
restores_data=${restores_data?}

. data-dir.sh
. http.sh
. kubectl.sh
. node-health.sh
. k3s-journal.sh
. watch-canary.sh
. sqlite-upgrade.sh
. selinux-label.sh
. k3s-label.sh
. service-files.sh

unit=$service.service
binary=/usr/local/bin/k3s
rollback_log=/var/lib/helix-infra/k3s-trial
# The digest of the last change that was rolled back, and its known error. Later plans ask before they repeat it.
rolled_back=/var/lib/helix-infra/k3s-taken-back
# An agent has no admin kubeconfig, but its kubelet may read its own node and lease (kubernetes
# plugin/pkg/auth/authorizer/node/node_authorizer.go).
kubeconfig=
[ "$role" = server ] || kubeconfig=$helix_data/agent/kubelet.kubeconfig
since='' missing='' reported=''

# ---- Health checks. `HealthGate.onNode` waits for the same ones, except the lease, in steps that do not roll back.

# The API reports a dead kubelet as ready for 50 s, so the kubelet must have renewed its lease since k3s runs again.
lease_is_renewed() {
  renewed=$(NO_PROXY='*' timeout 15 "$binary" kubectl ${kubeconfig:+--kubeconfig "$kubeconfig"} \
    -n kube-node-lease get lease "$node" -o 'jsonpath={.spec.renewTime}') &&
    [ "$(date -d "$renewed" +%s)" -ge "$since" ]
}

# `is_healthy VERSION` runs the checks in the order in which they pass, and sets `missing` to the first that fails.
is_healthy() {
  if $has_network; then ready=ready; else ready=registered; fi
  missing="$service is running on $host"
  helix_service_is_active "$unit" >/dev/null 2>&1 || return 1
  since=${since:-$(date +%s)}
  if [ "$role" = server ]; then
    missing="the API on $host is ready"
    helix_api_is_ready >/dev/null 2>&1 || return 1
    missing="etcd on $host is healthy"
    helix_datastore_is_healthy >/dev/null 2>&1 || return 1
    missing="$node is $ready${1:+ at version $1}"
    ! helix_has_etcd || missing="$missing and is a voting etcd member"
    helix_server_is_ready "$node" "$has_network" "$1" >/dev/null 2>&1 || return 1
  else
    missing="$node is $ready${1:+ at version $1}, according to its own kubelet"
    helix_agent_is_ready "$node" "$has_network" "$1" "$kubeconfig" >/dev/null 2>&1 || return 1
  fi
  missing="the kubelet on $node has renewed its lease"
  lease_is_renewed >/dev/null 2>&1
}

# ---- Restart, rollback and commit.

uptime() { read -r up _ </proc/uptime; echo "${up%%.*}"; }

# Sets `limit` to the seconds that a start may take: 90, plus three times the duration of the last start.
#
# The last start is no measure for a unit that does not wait for k3s to be ready (systemd.service(5), `Type=`), or when
# k3s has new archives to import first (k3s pkg/agent/containerd, `PreloadImages`).
set_limit() {
  limit=$(systemctl show -p ActiveEnterTimestampMonotonic -p ExecMainStartTimestampMonotonic "$unit" |
    awk -F= -v longest="$longest" '/^Active/ { end = $2 } /^Exec/ { start = $2 }
      END { took = (end - start) / 1000000; if (took < 0) took = 0; limit = 90 + 3 * took
        printf "%d", limit < longest + 0 ? limit : longest }')
  case $(systemctl show -p Type "$unit") in Type=exec | Type=simple) limit=$longest ;; esac
  started=$(TZ=UTC systemctl show -p ExecMainStartTimestamp "$unit" | cut -d= -f2)
  if [ -n "$started" ] &&
    find "$helix_data/agent/images/" -type f -newerct "$started" 2>/dev/null | grep -q .
  then
    limit=$longest
  fi
}

# back_up FILE BACKUP
# shellcheck disable=SC3013  # dash and BusyBox have -ef.
back_up() { [ "$1" -ef "$2" ] || ln -f "$1" "$2" 2>/dev/null || cp -p "$1" "$2"; }

# `label NEW FILE` sets the SELinux label that NEW needs before it replaces FILE.
label() {
  helix_keep_label "$1" "$2" && { [ "$2" != "$binary" ] || helix_label_k3s "$1"; }
}

# Logs every file that is replaced, then backs it up, and only then moves the staged files into place.
activate_staged_files() {
  for file in $files; do
    [ ! -e "$file.next" ] || label "$file.next" "$file"
  done
  # Older versions of helix-infra logged only the k3s version that they had installed.
  if grep -q '^v' "$rollback_log" 2>/dev/null && [ -x "$binary.prev" ]; then
    back_up "$binary.prev" "$binary.old"
    echo old "$binary" >"$rollback_log"
  fi
  grep -e '^old ' -e '^none ' "$rollback_log" >"$rollback_log.new" 2>/dev/null || :
  if $can_roll_back; then
    for file in $files; do
      grep -q " $file\$" "$rollback_log.new" && continue
      if [ -e "$file" ]; then echo "old $file"; else echo "none $file"; fi >>"$rollback_log.new"
    done
  fi
  sync "$rollback_log.new" 2>/dev/null || :
  mv "$rollback_log.new" "$rollback_log"
  while read -r had file; do
    case " $files " in
    *" $file "*)
      [ "$had" = none ] || [ -e "$file.old" ] || back_up "$file" "$file.old"
      case $file in /etc/rancher/*) [ ! -e "$file.old" ] || chmod 600 "$file.old" ;; esac ;;
    *) rm -f "$file.next" ;;
    esac
  done <"$rollback_log"
  for file in $files; do
    [ ! -e "$file.next" ] || mv -f "$file.next" "$file"
  done
  for file in $removed; do rm -f "$file"; done
}

# The part of a rotation that runs before every start of k3s.
before_start() {
  case $rotation:$role in
  certificates:*)
    systemctl stop "$unit"
    "$binary" certificate rotate ${helix_data_flag:+"$helix_data_flag"} >/dev/null || {
      systemctl --no-block start "$unit"
      return 1
    }
    touch /run/helix-infra-certificates ;;
  # Otherwise a server may keep serving a certificate of the old authorities, which all servers share.
  authorities:server) : >"$helix_data/server/tls/dynamic-cert-regenerate" ;;
  esac
  return 0
}

# `restart VERSION SECONDS` restarts k3s and waits until the node is healthy.
restart() {
  rm -f /run/systemd/system/k3s.service.d/helix-leaves.conf
  systemctl daemon-reload && systemctl enable --quiet "$unit" || return 1
  systemctl reset-failed "$unit" 2>/dev/null || :
  begun=$(uptime) since=''
  helix_reset_diagnosis
  before_start || return 1
  systemctl --no-block restart "$unit" || return 1
  until is_healthy "$1"; do
    [ "$missing" = "$reported" ] || echo "waiting until $missing"
    reported=$missing
    helix_keep_waiting "$known_errors" "$fatal_errors" "$(($(uptime) - begun))" || return 1
    [ "$(($(uptime) - begun))" -lt "$2" ] || return 1
    sleep 2
  done
  helix_record_service_files "$unit" || :
}

# Restores the files in the rollback log and restarts k3s, which may then report any version.
roll_back() {
  while read -r had file; do
    case $had in
    old)
      # shellcheck disable=SC3013  # dash and BusyBox have -ef.
      if [ "$file.old" -ef "$file" ]; then rm -f "$file.old"
      elif [ -e "$file.old" ]; then
        # A backup that is a copy has lost its label. A failure must not stop the rollback.
        label "$file.old" "$file" || :
        mv -f "$file.old" "$file"
      fi ;;
    none) rm -f "$file" ;;
    esac
  done <"$rollback_log"
  helix_sqlite_roll_back "$node" restart '' "$limit"
}

# Keeps the current files, new or restored, and deletes the backups and the log. The previous binary becomes k3s.prev.
commit() {
  while read -r had file; do
    [ -e "$file.old" ] || continue
    # shellcheck disable=SC3013  # dash and BusyBox have -ef.
    [ "$file" != "$binary" ] || [ "$file.old" -ef "$binary.prev" ] || mv -f "$file.old" "$binary.prev"
    rm -f "$file.old"
  done <"$rollback_log"
  rm -f "$rollback_log" "$helix_sqlite_note"
}

# ---- Main program.

if $commit_only; then
  exec 9>>"$rollback_log.lock"
  flock 9
  [ ! -e "$rollback_log" ] || commit
  exit 0
fi

umask 077

# 1. Take the lock. The script of an interrupted run may still hold it; its result then counts for this run.
before=$(cat "$rolled_back" 2>/dev/null || :)
# HelixRun sets this if it has already waited for such a script.
waited=${helix_waited_for_earlier_launch:-false}
exec 9>>"$rollback_log.lock"
if ! flock -n 9; then
  echo 'waiting for an earlier run to finish restarting k3s'
  flock 9
  now=$(cat "$rolled_back" 2>/dev/null || :)
  [ -z "$now" ] || [ "$now" = "$before" ] || exit 81
  waited=true
fi
if $waited && [ -z "$files" ] && [ ! -e "$rollback_log" ] && is_healthy "$version"; then exit 0; fi

set_limit

# 2. Finish a rollback that was interrupted, for example by a reboot. Continue only if new files are staged.
if grep -qx back "$rollback_log" 2>/dev/null; then
  status=0 has_staged_files=false
  roll_back || status=82
  commit
  [ -z "$helix_sqlite_outcome" ] || echo "$helix_sqlite_outcome"
  [ "$status" = 0 ] || exit "$status"
  for file in $files; do [ ! -e "$file.next" ] || has_staged_files=true; done
  if ! $has_staged_files; then
    printf '%s\n' "$digest" >"$rolled_back"
    exit 81
  fi
fi

# 3. Restart with the new files. A new version gets the longest wait, since it may have to convert data first.
helix_sqlite_before_upgrade "$snapshot_prefix" "$restores_data" "$binary" || exit 85
activate_staged_files
if [ -n "$version" ]; then seconds=$longest; else seconds=$limit; fi
if restart "$version" "$seconds" &&
  { [ "$watch" -le 0 ] || helix_watch_canary "$node" "$unit" "$watch" "$kubeconfig"; }
then
  commit
  rm -f "$rolled_back"
  exit 0
fi

# 4. The node is unhealthy. Exit if a rollback is impossible or harmful.
last_lines=$(helix_k3s_evidence | tail -n 15)
if ! grep -q . "$rollback_log"; then
  rm -f "$rollback_log"
  printf '%s\n' "$last_lines"
  exit 84
fi
# A server that still votes and does not crash would cost etcd its vote once more.
if [ "$role" = server ] && helix_has_etcd && systemctl is-active --quiet "$unit" &&
  [ "$(systemctl show -p NRestarts "$unit")" = NRestarts=0 ] && helix_etcd_is_healthy
then
  printf '%s\n' "$last_lines"
  exit 83
fi

# 5. Roll back.
echo back >>"$rollback_log"
echo 'health check failed: rolling back to the previous files'
status=82
if roll_back; then
  status=81
  error=$(printf '%s\n' "$last_lines" | grep -oF -e "$known_errors" | tail -n 1)
  printf '%s %s\n' "$digest" "$error" >"$rolled_back"
fi
commit
printf '%s\n' "$last_lines"
[ -z "$helix_sqlite_outcome" ] || echo "$helix_sqlite_outcome"
exit "$status"
