# Shell functions for uninstalling from a custom data directory, which may also contain files of the user.
#
# k3s creates agent, data, server and storage in it (k3s pkg/agent/run.go, cmd/k3s/main.go, pkg/server/server.go,
# pkg/cli/server/server.go), and restore-rejoin.sh adds server-before-restore-TIME.

# `own_mounts DIRECTORY…` prints the mount points at or below these entries. It requires `mounts_below`.
own_mounts() {
  for directory; do
    resolved=$(readlink -f "$directory") || continue
    mounts_below "$directory/" | while IFS= read -r mount; do
      case ${mount#"$resolved"/}/ in
      agent/* | data/* | server/* | server-before-restore-* | storage/*) printf '%s\n' "$mount" ;;
      esac
    done
  done
}

# `remove_own_data DIRECTORY…` deletes these entries, and keeps the directories. It follows no link inside them.
#
# A shared disk may already have a server, data or storage directory, so these are identified by their contents.
remove_own_data() {
  for directory; do
    rm -rf "${directory:?}/agent" "$directory"/server-before-restore-*
    if [ -d "$directory/server/cred" ] || [ -e "$directory/server/tls/server-ca.crt" ]; then
      rm -rf "$directory/server"
    fi
    [ -L "$directory/data" ] || remove_binaries "$directory/data"
    # local-path-provisioner starts the name of each directory with that of its volume.
    [ -L "$directory/storage" ] || rm -rf "$directory"/storage/pvc-*
    rmdir "$directory/data" "$directory/storage" 2>/dev/null || :
  done
}

# `remove_binaries DIRECTORY` deletes what `extract` in k3s cmd/k3s/main.go creates; each version is named by a SHA-256.
remove_binaries() {
  for entry in "$1"/*; do
    case ${entry##*/} in
    current | previous) [ ! -L "$entry" ] || rm -f "$entry" ;;
    *) ! printf '%s\n' "${entry##*/}" | grep -Eqx 'cni|[0-9a-f]{64}(-tmp)?' || rm -rf "$entry" ;;
    esac
  done
  rm -f "$1/.lock"
}
