# Writes stdin to a file and prints its size. An incomplete or corrupt file is removed, with exit status
# 66 (`HostScripts.checksumMismatchStatus`).
#
#   $1 path
#   $2 SHA-256

set -eu
umask 077
case $1 in */*) (umask 022; mkdir -p "${1%/*}/") ;; esac
if [ -d "$1" ]; then echo "$1 is a directory" >&2; exit 1; fi
trap 'rm -f "$1"' EXIT
trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 143' TERM
rm -f "$1"
cat >"$1"
sum=$(sha256sum <"$1")
sum=${sum%% *}
if [ "$sum" != "$2" ]; then
  echo "checksum mismatch: got SHA-256 $sum, expected $2" >&2
  exit 66
fi
wc -c <"$1"
trap - EXIT
