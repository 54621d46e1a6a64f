# Sets or removes the mark of a pending hook, or prints `pending` if it is set; see `HookMark`.

# `read`, `set` or `remove`.
action=${action?}

. data-dir.sh
etcd=$helix_data/server/db/etcd
mark=$etcd/helix-hook-pending

case $action in
read) [ ! -e "$mark" ] || echo pending ;;
# helix-restored exists from the restore until the first start; see restore-reset.sh.
set) [ ! -e "$etcd/helix-restored" ] || { touch "$mark" && sync "$etcd"; } ;;
remove) rm -f "$mark" && sync "$etcd" ;;
esac
