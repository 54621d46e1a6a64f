# Replaces a file with the complete upload `PATH.part`.
#
#   $1 path
#   $2 mode
#   $3 where to keep the previous file; may be empty
#
# Everything before the rename is idempotent, so an interruption needs no rollback.

. selinux-label.sh

set -eu
umask 022
path=$1
part=$path.part
keep=$3
if [ -d "$path" ]; then echo "$path is a directory" >&2; exit 1; fi
chown 0:0 "$part"
chmod "$2" "$part"
helix_keep_label "$part" "$path"
sync "$part" 2>/dev/null || sync
if [ -n "$keep" ] && [ -f "$path" ] && ! cmp -s "$path" "$keep"; then
  mkdir -p "${keep%/*}/"
  rm -f "$keep.part"
  ln "$path" "$keep.part" 2>/dev/null || cp -p "$path" "$keep.part"
  sync "$keep.part" 2>/dev/null || sync
  mv -f "$keep.part" "$keep"
fi
mv -f "$part" "$path"
sync "${path%/*}/" 2>/dev/null || :
