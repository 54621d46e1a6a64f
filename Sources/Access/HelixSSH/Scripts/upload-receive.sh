# Appends standard input to the first blocks of a file, and prints the size that it reached. If that
# is the size of the whole file, the checksum was correct.
#
# Exit statuses (UploadScripts.Status): 65, the input could not be written; 66, the whole file has
# another SHA-256; 67, another upload to the same path interfered.
#
# The receiver of a lost connection may still run, with a descriptor of its file. So no file has two
# writers: each receiver copies the blocks to keep (shared, where the file system can) into a file of
# its own, moves that to the path, and then uses only its own descriptors. An old receiver writes to
# an unlinked file. Before the move and at the end, a receiver checks that the path is still its own.

path=${path?}
# The size of a block in bytes, and the number of blocks to keep.
bs=${bs?}
blocks=${blocks?}
# The size and the SHA-256 of the whole file.
size=${size?}
expected=${expected?}
# Commands with their options: one prints the SHA-256 of its input, the other decompresses it.
checksummer=${checksummer?}
unpacker=${unpacker?}
nonce=${nonce?}

set -eu
LC_ALL=C; export LC_ALL
umask 077
fresh=$path.helix-$nonce
if [ -d "$path" ]; then echo "$path is a directory" >&2; exit 1; fi
if [ -e "$path" ] && [ ! -f "$path" ]; then echo "$path is not a regular file" >&2; exit 1; fi
case $path in */*) (umask 022; mkdir -p "${path%/*}/") ;; esac
rm -f "$path.helix-"*
trap 'rm -f "$fresh"' EXIT
trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 143' TERM
old=
if [ -e "$path" ]; then exec 5<"$path"; old=yes; fi
if [ "$blocks" -gt 0 ]; then
  cp --reflink=auto "$path" "$fresh" 2>/dev/null || cat "$path" >"$fresh"
  dd if=/dev/null of="$fresh" bs="$bs" seek="$blocks" 2>/dev/null
else
  : >"$fresh"
fi
# shellcheck disable=SC2094 # Descriptor 4 is read only after the input has been written.
exec 3>>"$fresh" 4<"$fresh"
if [ "$old" ]; then
  # shellcheck disable=SC3013 # dash, bash and busybox have -ef.
  [ "$path" -ef /dev/fd/5 ] || exit 67
  exec 5<&-
else
  [ ! -e "$path" ] || exit 67
fi
mv -f "$fresh" "$path"
$unpacker >&3 || exit 65
reached=$(wc -c </dev/fd/4)
echo $((reached))
[ "$reached" -eq "$size" ] || exit 0
sum=$($checksummer <&4)
# shellcheck disable=SC3013 # dash, bash and busybox have -ef.
[ "$path" -ef /dev/fd/4 ] || exit 67
if [ "${sum%% *}" != "$expected" ]; then
  rm -f "$path"
  echo "checksum mismatch: got SHA-256 ${sum%% *}, expected $expected" >&2
  exit 66
fi
