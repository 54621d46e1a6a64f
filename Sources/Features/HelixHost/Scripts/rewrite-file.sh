# `helix_rewrite FILE COMMAND…` replaces a text file with the output of `COMMAND… FILE`.
#
# The output is written next to the file, flushed, then renamed over it. Owner and mode are kept, a link remains a
# link, and a missing file counts as empty. The caller must have `set -e` in effect.
. selinux-label.sh
helix_rewrite() {
  umask 022
  file=$1
  shift
  mkdir -p "${file%/*}/"
  file=$(readlink -f "$file")
  [ -e "$file" ] || : >"$file"
  part=${file%/*}/.${file##*/}.helix
  rm -f "$part"
  cp -p "$file" "$part"
  "$@" "$file" >"$part"
  helix_keep_label "$part" "$file"
  sync "$part" 2>/dev/null || sync
  mv -f "$part" "$file"
}
