# Prints the tools and the existing blocks that an upload can use:
#
#   checksummer NAME   the program for SHA-256; openssl is preferred, because it uses the processor's
#                      SHA instructions
#   unpacker NAME      a program that decompresses gzip's format, tested on an empty member
#   block SHA-256      for each complete block at the destination; each has its own sum, because a
#                      host that crashed may have lost the end of the file

path=${path?}
# The size of the file to send and of a block, in bytes.
total=${total?}
bs=${bs?}

set -eu
LC_ALL=C; export LC_ALL
checksummer=sha256sum
case $(openssl dgst -sha256 -r </dev/null 2>/dev/null) in
  e3b0c442*) checksummer='openssl dgst -sha256 -r'; echo 'checksummer openssl' ;;
  *) sha256sum </dev/null >/dev/null; echo 'checksummer sha256sum' ;;
esac
for tool in gzip zstd; do
  if printf '\037\213\010\000\000\000\000\000\000\003\003\000\000\000\000\000\000\000\000\000' |
    $tool -dc >/dev/null 2>&1; then echo "unpacker $tool"; break; fi
done
[ -f "$path" ] || exit 0
size=$(wc -c <"$path")
[ "$size" -le "$total" ] || size=$total
count=$((size / bs))
exec 3<"$path"
while [ "$count" -gt 0 ]; do
  # uutils 0.0.30 may drop the end of a large output block.
  sum=$(dd ibs="$bs" obs=512 count=1 iflag=fullblock <&3 2>/dev/null | $checksummer)
  echo "block ${sum%% *}"
  count=$((count - 1))
done
