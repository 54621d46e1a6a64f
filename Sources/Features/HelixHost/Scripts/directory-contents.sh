# Counts the entries of a directory tree by type, mode and owner, and lists the link targets outside the tree.

path=${path?}

[ -d "$path" ] || exit 0
all=$(find -H "$path" -mindepth 1 -printf '%y %m %U %G %u %g\n') || exit
printf '%s\n' "$all" | sort | uniq -c
case $all in *'l 777 '*) ;; *) exit 0 ;; esac
root=$(readlink -f "$path")
find -H "$path" -mindepth 1 -type l -exec readlink -e {} + | sort -u | while IFS= read -r target; do
  case $target/ in "$root"/*) ;; *) find "$target" -maxdepth 0 -printf 'target %y %m %U %G %p\n' || : ;; esac
done
