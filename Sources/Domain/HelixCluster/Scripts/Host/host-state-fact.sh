# Prints the state of k3s on a host, as `K3sHostState` reads it: units, files, identity, API and etcd.

# Whether to list the jobs of system-upgrade-controller, which costs a request.
helix_lists_upgrades=${helix_lists_upgrades?}

. etcd-status.sh
. etcd-peers.sh
. api-readiness.sh
. ca-hash.sh
. token-fingerprint.sh
. token-in-etcd.sh
. token-key.sh
. service-files.sh
. crash-cause.sh

helix_lib=/var/lib/helix-infra helix_start='' helix_serves='' helix_boot=''
while read -r helix_line helix_boot _ && [ "$helix_line" != btime ]; do :; done </proc/stat
helix_find_service server; helix_server=$helix_service
helix_find_service agent; helix_agent=$helix_service
case $helix_services in *"$helix_nl"*)
  helix_print "$helix_services" | awk '$1 < 2 && seen[$2]++ { print "second-service", $2, $3 }' ;;
esac
helix_read_property() {
  case $1 in
  ActiveState=*) helix_activity=${1#*=} ;;
  UnitFileState=*) helix_enabled=${1#*=} ;;
  MainPID=*) helix_pid=${1#*=} ;;
  InvocationID=*) helix_run=${1#*=} ;;
  NRestarts=*) helix_restarts=${1#*=} ;;
  esac
}
# Each role is reported under the default name of its unit.
for helix_default in k3s k3s-agent; do
  if [ "$helix_default" = k3s ]; then helix_unit=$helix_server; else helix_unit=$helix_agent; fi
  [ -n "$helix_unit" ] || continue
  [ "$helix_unit" = "$helix_default" ] || printf 'name-of-%s %s\n' "$helix_default" "$helix_unit"
  # If k3s.service is a link, systemd reports the name of its target, which the cache may lack.
  case $helix_nl${helix_cached_units-}$helix_nl in
  *"$helix_nl$helix_unit$helix_nl"*) helix_setting_lines=$helix_cached_settings ;;
  *) helix_read_settings "$helix_unit" ;;
  esac
  helix_select "$helix_setting_lines" "setting $helix_unit	"
  helix_print "$helix_selected" "setting $helix_default	"
  helix_activity='' helix_enabled='' helix_pid='' helix_run='' helix_restarts=0
  helix_show "$helix_unit.service" '-p Id -p ActiveState -p UnitFileState -p MainPID -p InvocationID -p NRestarts'
  case $helix_properties in *"Id=$helix_unit.service"*) helix_each "$helix_properties" helix_read_property ;; esac
  # UnitFileState is stale after a link was changed by hand.
  [ -z "$helix_enabled" ] ||
    helix_enabled=$(systemctl is-enabled "$helix_unit.service" 2>/dev/null)
  case $helix_activity in active | activating)
    [ -n "$helix_run" ] && journalctl -o cat -n 200 _SYSTEMD_INVOCATION_ID="$helix_run" |
      grep -q 'Node password rejected' && echo password-rejected ;;
  esac
  printf 'unit %s %s %s\n' "$helix_default" "${helix_activity:-unknown}" "$helix_enabled"
  if [ "$helix_restarts" != 0 ] && helix_fatal=$(helix_crash_loop "$helix_unit"); then
    printf 'crash-loop-of-%s %s\n' "$helix_default" "$helix_fatal"
  fi
  case $helix_activity:$helix_default:${helix_pid:-0} in
  active:*)
    helix_service_files "$helix_unit.service"
    [ "$helix_default" != k3s ] || helix_serves=yes ;;
  # An agent that cannot reach a server keeps starting, with the files that it read first.
  activating:k3s-agent:[1-9]*) [ -e "/proc/$helix_pid" ] || continue ;;
  *) continue ;;
  esac
  # The last second since 1970 in which the process can have started: boot time plus its ticks since then. Linux
  # truncates the boot time to a second (fs/proc/stat.c, `show_stat`), so the start can be in the following second.
  # A second has 100 ticks on every architecture that k3s supports (Linux include/asm-generic/param.h, `USER_HZ`).
  read -r helix_line 2>/dev/null <"/proc/$helix_pid/stat" || helix_line=
  # shellcheck disable=SC2086  # The fields after the name are numbers.
  set -- ${helix_line##*) }
  helix_start=${helix_boot:+$((helix_boot + ${20:-0} / 100 + 1))}
done

[ -z "$helix_start" ] || echo "started $helix_start"
helix_compare_time() {
  set -- "${1%% *}" "${1#* }"
  # k3s writes the password only at its first start (k3s pkg/agent/config/config.go, `ensureNodePassword`).
  if [ "${2##*/}" = password ]; then [ ! -s "$2" ] || echo "containers-since $1"
  # A time in the future means that the clock was set back, not that the file changed.
  elif [ -f "$2" ] && [ "$1" -gt "${helix_start:-$1}" ] && [ "$1" -le "$(date +%s)" ]; then printf 'newer %s\n' "$2"; fi
}
helix_each "$(stat -c '%Y %n' /usr/local/bin/k3s /etc/rancher/k3s/config.yaml /etc/rancher/k3s/token \
  /etc/rancher/k3s/registries.yaml "/etc/systemd/system/$helix_server.service" \
  "/etc/systemd/system/$helix_agent.service" /etc/rancher/node/password 2>/dev/null)" helix_compare_time
for helix_file in /etc/rancher/k3s/helix-infra.env /etc/systemd/system/*.service.d/zz-helix-infra-environment.conf; do
  [ ! -f "$helix_file" ] || printf 'environment-file %s\n' "$helix_file"
done
for helix_file in "$helix_lib/k3s-files"/*.path; do
  if [ -f "$helix_file" ] && read -r helix_line <"$helix_file"; then printf 'file-marker %s\n' "$helix_line"; fi
done
[ ! -r /etc/rancher/k3s/registries.yaml ] ||
  sed -n '1{/^# written by helix-infra$/!q;};2s/.*:.*/own-registries/p' /etc/rancher/k3s/registries.yaml
[ ! -s "$helix_lib/k3s-trial" ] || echo on-trial
[ ! -e "$helix_lib/k3s-components" ] || echo components-unchecked
# If the component check is still pending after status 88 of restart-k3s.sh, no run may have reported that status.
# shellcheck disable=SC3013  # dash and BusyBox have -nt.
if [ -e "$helix_lib/k3s-components" ] &&
  [ "$helix_lib/k3s-trial.outcome" -nt "$helix_lib/k3s-components" ]
then sed -n '1s/^88$/upgrade-kept/p' "$helix_lib/k3s-trial.outcome"; fi
[ ! -s "$helix_lib/k3s-taken-back" ] ||
  printf 'taken-back %s\n' "$(head -n 1 "$helix_lib/k3s-taken-back")"
[ ! -s /etc/rancher/helix-moved ] || printf 'moved %s\n' "$(head -n 1 /etc/rancher/helix-moved)"
[ -z "$helix_data_flag" ] || printf 'data-dir %s\n' "$helix_data"
# shellcheck disable=SC3013  # dash and BusyBox have -ef.
[ -z "$helix_data_flag" ] || [ ! "$helix_data" -ef /var/lib/rancher/k3s ] || echo data-dir-at-default-path
if [ -d "$helix_data/server/db/etcd/member" ]; then echo datastore etcd
elif [ -f "$helix_data/server/db/state.db" ]; then echo datastore sqlite; fi
[ ! -e "$helix_data/server/db/state.db.migrated" ] || echo had-sqlite
for helix_role in server/tls agent; do
  helix_file=$helix_data/$helix_role/server-ca.crt helix_ca_sum=
  [ -s "$helix_file" ] || continue
  helix_read_ca <"$helix_file" || :
  echo "${helix_role%/*}-ca $helix_ca_sum"
done
[ ! -s "$helix_lib/k3s-authorities" ] || sed 's/^/authority /' "$helix_lib/k3s-authorities"

helix_key='' helix_found=''
if [ -s "$helix_lib/k3s-tokens" ]; then
  helix_key=$(helix_token_in_etcd)
  [ -n "$helix_key" ] || helix_key=$(cat "$helix_lib/k3s-tokens.key")
fi
[ -z "$helix_key" ] || helix_found=$(while IFS= read -r helix_kept; do
  [ "$(printf '%s' "$helix_kept" | helix_snapshot_key)" != "$helix_key" ] || printf '%s' "$helix_kept"
done <"$helix_lib/k3s-tokens")
if [ -n "$helix_found" ]; then
  printf 'token-proved\ntoken-password %s\n' "$(printf '%s' "$helix_found" | helix_fingerprint)"
elif [ -s "$helix_data/server/token" ]; then helix_token "$helix_data/server/token"; fi
[ -L "$helix_data/server/agent-token" ] || [ ! -s "$helix_data/server/agent-token" ] ||
  helix_token "$helix_data/server/agent-token" | sed -n 's/^token-password/agent-password/p'
[ ! -s "$helix_lib/k3s-restore" ] || printf 'restored %s\n' "$(head -n 1 "$helix_lib/k3s-restore")"
for helix_file in /run/helix-restoring "$helix_data/server/db/helix-restoring" \
  "$helix_data/server/db/etcd/helix-restored"; do
  [ ! -s "$helix_file" ] || sed 's/^/restored-from /' "$helix_file"
done
helix_file=$helix_data/server/db/etcd/helix-stopped-for
[ ! -s "$helix_file" ] || sed 's/^/stopped-for /' "$helix_file"
if [ -s /etc/rancher/node/password ]; then
  echo node-password
  echo "containers-since $helix_boot"
  helix_file=$helix_lib/k3s-restore.done
  [ ! -f "$helix_file" ] || sed -n 's/^[0-9][0-9]*$/containers-since &/p' "$helix_file"
fi

if [ -n "$helix_serves" ] && [ -x /usr/local/bin/k3s ]; then
  helix_api_readiness "$helix_lists_upgrades"
fi
helix_etcd
helix_etcd_peers
