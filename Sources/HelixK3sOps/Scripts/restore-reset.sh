# Resets the etcd of a stopped server to a snapshot with `k3s server --cluster-reset`, and prints the last lines of
# its output. If the reset fails, the old data is moved back.

# Identifies the snapshot in the file helix-restored, so that the next run resumes after the reset.
marker=${marker?}
# The path of the snapshot, or its name in S3.
snapshot=${snapshot?}
# Whether k3s downloads the snapshot.
is_remote=${is_remote?}
# Whether the snapshot is created from this server's own database instead.
uses_own_data=${uses_own_data?}
# The server's snapshot directory, into which k3s downloads.
directory=${directory?}
# The flag that overrides the S3 settings of the config; empty to keep them.
s3_flag=${s3_flag?}

. data-dir.sh
. k3s-environment.sh

if [ "$(cat "$helix_data/server/db/etcd/helix-restored" 2>/dev/null)" = "$marker" ]
then echo 'an earlier run already restored the data'; exit 0; fi

umask 077
# This file contains secrets. Its name is fixed, so that the next run deletes what a killed run left.
config=/run/helix-restore.yaml
# This file is next to the data, because /run may be too small.
unpacked=$helix_data/server/db/helix-snapshot
trap 'rm -rf "$config" "$config.d" "$unpacked"' EXIT
rm -rf "$config" "$config.d" "$unpacked"

# Copy the config, because k3s refuses a reset while the config names a server. An adopted server may have none, but
# the file that `--config` names must exist (k3s pkg/configfilearg/parser.go, `readConfigFile`).
: >"$config"
for file in /etc/rancher/k3s/config.yaml /etc/rancher/k3s/config.yaml.d/*.yaml /etc/rancher/k3s/config.yaml.d/*.yml; do
  [ -f "$file" ] || continue
  copy=$config
  [ "$file" = /etc/rancher/k3s/config.yaml ] || { mkdir -p "$config.d"; copy=$config.d/${file##*/}; }
  # With a log file, k3s would report its success there and not in its output.
  grep -vE '^["'\'']?(server|cluster-init|log|alsologtostderr|etcd-s3-config-secret)["'\'']?[[:blank:]]*:' \
    "$file" >"$copy" || true
done

# Collect the flags of a unit that is not migrated yet. systemctl does not quote, so a value with blanks arrives as
# several words; k3s would ignore all flags after such a word, including `--cluster-reset`.
set --
skips=
while IFS= read -r word; do
  case $word in
  --server | -s | --token | -t | --config | -c | --log | -l | --data-dir | -d) skips=yes ;;
  --server=* | --token=* | --config=* | --log=* | --data-dir=* | -[stcld]=* | --cluster-init* | '') ;;
  *) if [ -n "$skips" ]; then skips=; else set -- "$@" "$word"; fi ;;
  esac
done <<END
$(helix_unit_command k3s | awk '!sub(/^argument /, "") { next }
  !started { started = $0 == "server"; next }
  /^(true|false)$/ { next }
  { printf "%s%s", has_value && !/^-/ ? " " : "\n", $0; has_value = !/^-[^=]*$/ }')
END

# k3s downloads only into a directory that exists.
# shellcheck disable=SC2174  # The umask gives the parents the same mode.
if $is_remote; then mkdir -p -m 700 -- "$directory"; fi

# Export the variables of the service that S3 may need, the node's name and the agents' token; the others conflict
# with the reset.
for file in /etc/default/k3s /etc/sysconfig/k3s /etc/systemd/system/k3s.service.env; do
  [ -f "$file" ] || continue
  while IFS= read -r line || [ -n "$line" ]; do
    case ${line%%=*} in
    HTTP_PROXY | HTTPS_PROXY | NO_PROXY | http_proxy | https_proxy | no_proxy) ;;
    AWS_[A-Z_]*[A-Z] | K3S_NODE_NAME | K3S_AGENT_TOKEN | K3S_AGENT_TOKEN_FILE) ;;
    *) continue ;;
    esac
    case ${line%%=*} in *[!A-Za-z0-9_]*) continue ;; esac
    value=${line#*=}
    case $value in \"*\" | "'"*"'") value=${value#?}; value=${value%?} ;; esac
    export "${line%%=*}=$value"
  done <"$file"
done

# A reset in place can keep former members (k3s issue 11992), whereas a restore creates new data. A snapshot is
# etcd's database file followed by its SHA-256 (etcdctl/snapshot/v3_snapshot.go).
if $uses_own_data; then
  snapshot=$unpacked
  cp --reflink=auto "$helix_data/server/db/etcd/member/snap/db" "$snapshot" || exit 1
  for byte in $(sha256sum <"$snapshot" | cut -c1-64 | sed 's/../& /g'); do
    # shellcheck disable=SC2059  # The format is the octal escape of the byte.
    printf "\\$(printf %03o "0x$byte")"
  done >"$unpacked.sum"
  cat "$unpacked.sum" >>"$snapshot" && rm "$unpacked.sum" || exit 1
fi

# `restore SNAPSHOT FLAG…` runs the reset and sets `said` to its output; a failure moves the old data back.
restore() {
  from=$1 said=
  shift
  # Some versions look for a compressed snapshot in the wrong directory (k3s issue 14526).
  case $from in /*.zip | /*.gz)
    gzip -dc <"$from" >"$unpacked" || return
    from=$unpacked ;;
  esac
  rm -f "$helix_data/server/db/reset-flag"
  olds=$(ls -d "$helix_data/server/db/etcd-old-"* 2>/dev/null) || true
  # Without server/token, k3s restores only with `--token` or K3S_TOKEN; `token-file` does not count (k3s
  # pkg/cli/server/server.go, 03485632e).
  said=$(K3S_TOKEN=$(cat /etc/rancher/k3s/token); export K3S_TOKEN
    helix_with_environment /usr/local/bin/k3s server --config "$config" "$@" \
      --cluster-reset-restore-path="$from" 2>&1) || true
  printf '%s\n' "$said" | tail -n 30
  # After a successful reset, k3s prints this and exits with or without an error (pkg/cli/server/server.go,
  # pkg/etcd/etcd.go).
  case $said in *'restart without --cluster-reset'*) return 0 ;; esac
  # Partly restored data is unusable, so the next attempt starts from the old data.
  for old in "$helix_data/server/db/etcd-old-"*; do
    # shellcheck disable=SC2086,SC2116  # echo joins the lines with spaces.
    case " $(echo $olds) " in *" $old "*) continue ;; esac
    [ -d "$old" ] || continue
    [ ! -e "$helix_data/server/db/etcd" ] ||
      mv "$helix_data/server/db/etcd" "$helix_data/server/db/etcd-failed-$(date +%s)" || exit
    mv "$old" "$helix_data/server/db/etcd" || exit
  done
  return 1
}

set -- "$@" ${helix_data_flag:+"$helix_data_flag"} --cluster-reset
restore "$snapshot" "$@" ${s3_flag:+"$s3_flag"} || {
  # k3s has downloaded the archive, and looks for it at a wrong path (k3s issue 14526, from 4cc440f2c).
  [ -f "$directory/$snapshot" ] && case $snapshot/$said in
  *.zip/*'no such file or directory'*) restore "$directory/$snapshot" "$@" --etcd-s3=false ;;
  *) false ;;
  esac
} || {
  echo 'k3s failed to restore the data: fix the error above, then run the same command again.'
  echo 'The old data is kept on each server; to roll back to it, see docs/guides/backup-and-restore.md.'
  exit 1
} >&2
printf '%s\n' "$marker" >"$helix_data/server/db/etcd/helix-restored"
