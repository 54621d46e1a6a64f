# Prints the access that the current user has to a path and to its nearest existing parent directory.

path=${path?}
# Whether a link at the path stands for its target.
follows=${follows?}
# Whether the task also changes or removes the contents of a directory.
includes_contents=${includes_contents?}

parent=${path%/*}
while [ -n "$parent" ] && [ ! -d "$parent" ]; do parent=${parent%/*}; done
printf 'parent %s\n' "${parent:-/}"
stat -L -c 'parent-state %a %u %g' "$parent/" || exit
[ ! -x "$parent/" ] || echo is searchable
[ ! -w "$parent/" ] || echo is writable
[ ! -d "$path" ] || echo is directory
if [ -L "$path" ] && ! "$follows"; then
  echo is link
  stat -c 'state %a %u %g' "$path"
elif [ -e "$path" ]; then
  stat -L -c 'state %a %u %g' "$path"
  [ -r "$path" ] || echo is unreadable
  if "$includes_contents" && [ -d "$path" ]; then
    other=$(find -H "$path" \( ! -user "$(id -u)" -o -type d ! -perm -700 \) -print | head -n 1)
    [ -z "$other" ] || echo is foreign-contents
  fi
fi
