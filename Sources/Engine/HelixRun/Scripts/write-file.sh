# Writes stdin to a file. No other user can read the content until the owner and mode are set, and the file
# gets its name only after it is on the disk.
#
#   $1 path
#   $2 mode, followed by any changes that chmod makes to it
#   $3 owner
#   $4 group
#   $5 size, which distinguishes a lost connection from the end of the content
#   $6 nonce
#   $7 the attributes of an existing file that are preserved
#   $8 a command that validates the new file, with %s for its path
#   $9 the mode of missing parent directories, which then get the file's owner
#   $10 the umask for those directories; 022 if empty

. selinux-label.sh
set -eu
umask 077
path=$1 mode=$2 owner=$3 group=$4 size=$5 kept=$7 check=$8 directory_mode=$9 mask=${10:-022}
directory=${path%/*}
part=$directory/.${path##*/}.helix-$6
# As with Ansible, the validated file has the extension of the destination, from which some programs take the format.
[ -z "$check" ] || case ${path##*/} in ?*.*) part=$part.${path##*.} ;; esac
if [ -d "$path" ]; then echo "$path is a directory" >&2; exit 1; fi
set --
missing=$directory
while [ -n "$missing" ] && [ ! -d "$missing/" ]; do
  set -- "$missing" "$@"
  missing=${missing%/*}
done
if [ $# -gt 0 ]; then
  (umask "$mask"; mkdir -p "$directory")
  if [ -n "$directory_mode" ]; then
    case " $kept " in *" group "*) chown "$owner" "$@" ;; *) chown "$owner:$group" "$@" ;; esac
    chmod "$directory_mode" "$@"
  fi
fi
rm -f "$directory/.${path##*/}.helix-"*
trap 'rm -f "$part" "$part.acl"' EXIT
trap 'exit 129' HUP; trap 'exit 130' INT; trap 'exit 143' TERM
cat >"$part"
arrived=$(wc -c <"$part")
if [ "$arrived" -ne "$size" ]; then echo "received only $arrived of $size bytes" >&2; exit 1; fi
# A directory with the set-group-ID bit has given its group to the temporary file.
case " $kept " in *" group "*) group=$(stat -c %g "$part") ;; esac
[ ! -e "$path" ] || case " $kept " in *" content "*) exit 0 ;; esac
# A symbolic link is replaced, so the attributes of its target do not apply.
[ ! -f "$path" ] || [ -L "$path" ] || for what in $kept; do
  case $what in
    mode) mode=$(stat -c %a "$path")${mode#"${mode%% *}"} ;;
    owner) owner=$(stat -c %u "$path") ;;
    group) group=$(stat -c %g "$path") ;;
  esac
done
# FAT rejects both commands, but gives the new file the same attributes as the old one.
chown "$owner:$group" "$part" || [ "$(stat -c %u:%g "$part")" = "$owner:$group" ]
for change in $mode; do chmod "$change" "$part" || [ "$(stat -c %a "$part")" = "$change" ]; done
# As with Ansible, an ACL is kept; without it, the group would get the permissions of the mask. It passes through an
# empty file, so that the old mode never applies to the new content.
case $(ls -ld "$path" 2>/dev/null) in -?????????+*)
  : >"$part.acl"
  cp --attributes-only --preserve=mode "$path" "$part.acl"
  chmod --reference="$part" "$part.acl"
  # cp opens its destination for writing.
  chmod u+w "$part"
  cp --attributes-only --preserve=mode "$part.acl" "$part" ;;
esac
if [ -n "$check" ] && ! sh -c "${check%%%s*}$part${check#*%s}" >&2; then
  echo "validation failed: $check" >&2
  exit 1
fi
helix_keep_label "$part" "$path"
sync "$part" 2>/dev/null || sync
mv -f "$part" "$path"
sync "$directory/" 2>/dev/null || :
