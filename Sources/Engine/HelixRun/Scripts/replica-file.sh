# Receives the copy of another host's file in chunks.
#
#   $1 the directory
#   $2 the action, followed by its parameters:
#        begin SIZE
#        append                    the chunk is on stdin
#        finish NAME SHA-256 TIME
#        discard

set -eu
umask 077
directory=$1
# The name is fixed, so that the next run deletes what a killed run left.
part=$directory/.helix-replica.part
case $2 in
begin)
  rm -f "$part"
  # shellcheck disable=SC2174  # Only the last directory needs to be private.
  (umask 022; mkdir -p -m 700 -- "$directory")
  # An optional copy must not cause evictions, which begin below 5% (k3s pkg/daemons/agent/agent.go), or use the space
  # that later steps need.
  df -Pk "$directory" | awk -v size="$3" 'NR == 2 { free = $4 / 1024; needed = size / 1048576 + $2 / 1024 / 20 + 512 }
    END { if (free < needed) { printf "%d MiB are free, but the copy requires %d MiB\n", free, needed; exit 1 } }' >&2
  : >"$part" ;;
append) cat >>"$part" ;;
finish)
  sum=$(sha256sum <"$part")
  if [ "${sum%% *}" != "$4" ]; then echo 'the checksum of the copy differs from the original' >&2; exit 1; fi
  chmod 600 "$part"
  touch -d "@$5" "$part"
  sync "$part" 2>/dev/null || sync
  mv -f "$part" "$directory/$3"
  sync "$directory/" 2>/dev/null || : ;;
discard) rm -f "$part" ;;
*) echo "unknown action $2" >&2; exit 1 ;;
esac
