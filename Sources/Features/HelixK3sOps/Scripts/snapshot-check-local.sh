# Downloads a snapshot in S3 to the workstation and checks it, unless the server has. Prints only errors and notes.
#
# The lines of stdin are the server's result, the token, and curl's config if cluster.yaml has the keys for S3.
snapshot=${snapshot?}
# The s3:// URL of the snapshot, for messages.
url=${url?}
# Whether the check fails if the snapshot cannot be downloaded.
is_required=${is_required?}
# The name of the token's secret, for messages.
secret_name=${secret_name?}
# The start of a line that the executor shows.
note_prefix=${note_prefix?}
# The options of `aws s3api get-object`.
set -- "$@"

. snapshot-contents.sh

read -r server_result
[ "$server_result" != snapshot:verified ] || exit 0
storage_key=$(helix_snapshot_key)
config=$(cat)

directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
trap 'exit 1' HUP INT TERM PIPE
file=$directory/${snapshot##*/}
if { [ -n "$config" ] && [ "$(printf '%s\n' "$config" | curl -K - -o "$file")" = 200 ]; } ||
  aws s3api get-object "$@" "$file" >/dev/null
then
  check_checksum
  check_token
elif $is_required; then
  printf 'neither the server nor this machine can download %s to check it\n' "$url" >&2
  echo 'helix-cause: unverified-snapshot' >&2
  exit 1
else
  printf '%swarning: cannot download %s to check it, so k3s downloads it after all servers have stopped\n' \
    "$note_prefix" "$url"
fi
