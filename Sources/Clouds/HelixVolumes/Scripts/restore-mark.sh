# Prints the mark of a pending volume restore as `mark STATE`, or writes the mark `intended`; see `RestoreMark`.

# `read` or `intend`.
action=${action?}
# The file that contains the mark.
mark_path=${mark_path?}

[ "$action" = intend ] || [ -e "$mark_path" ] || exit 0
. data-dir.sh
# A restore moves this whole directory aside (k3s pkg/etcd/etcd.go, `Restore`), so helix-current goes with the old data.
etcd=$helix_data/server/db/etcd

if [ "$action" = read ]; then
  mark=$(cat "$mark_path")
  # An interrupted run's restore continues in the background; see restore-reset.sh.
  if [ "$mark" = intended ] && { [ ! -e "$etcd/helix-current" ] || [ -e /run/helix-restoring ]; }; then
    mark=unpaused
  fi
  echo "mark $mark"
  exit 0
fi

set -e
mark=unpaused
# Data that an earlier run has restored is not replaced again.
if [ -d "$etcd" ] && [ ! -e "$etcd/helix-restored" ]; then
  : >"$etcd/helix-current"
  sync "$etcd"
  mark=intended
fi
mkdir -p "${mark_path%/*}"
echo "$mark" >"$mark_path.new"
sync "$mark_path.new"
mv "$mark_path.new" "$mark_path"
sync "${mark_path%/*}"
