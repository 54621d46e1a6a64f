# Prints when a unit last loaded its files, and when the given regular files were modified.
#
# The time is printed as systemd formats it, because `date` of uutils 0.0.30 cannot parse it.

helix_name=${helix_name?}
helix_property=${helix_property?}
set -- "$@"

helix_time=$(TZ=UTC systemctl show -p "$helix_property" --value -- "$helix_name") || exit
echo "loaded $helix_time"
for helix_file; do
  shift
  [ ! -f "$helix_file" ] || set -- "$@" "$helix_file"
done
[ $# -eq 0 ] || stat -L -c 'modified %Y %n' -- "$@"
