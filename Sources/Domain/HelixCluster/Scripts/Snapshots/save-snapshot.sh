# Saves a snapshot of etcd, and fails if no new file exists: k3s records a failed snapshot and exits with 0.
#
# The config's `etcd-snapshot-dir` becomes a flag of the command, which refuses to get its alias `--dir` as well
# (k3s pkg/configfilearg/defaultparser.go, pkg/cli/cmds/etcd_snapshot.go).

name=${name?}
directory=${directory?}
# The path of the snapshot without the time that k3s appends.
prefix=${prefix?}

. etcd-snapshot.sh
. newest-snapshot.sh

# shellcheck disable=SC2174  # Only the last directory needs to be private.
mkdir -p -m 700 -- "$directory"
begun=$(date +%s)
status=0
output=$(helix_etcd_snapshot 600 save --name "$name" --etcd-snapshot-dir "$directory" 2>&1) || status=$?
# k3s warns about every key of the server's config that this command lacks (pkg/configfilearg/parser.go).
printf %s "$output" | awk '!/Unknown flag .* found in config.yaml, skipping/' >&2
[ "$status" = 0 ] || exit "$status"
newest=$(helix_newest_snapshot "$prefix")
if [ -z "$newest" ] || [ "$(stat -c %Y "$newest")" -lt "$begun" ]; then
  echo 'k3s did not save a snapshot; see the k3s journal' >&2
  exit 1
fi
