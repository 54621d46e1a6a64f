# Creates a directory or sets its owner, group and mode, and optionally those of its contents.

path=${path?}
is_new=${is_new?}
# Each of these is empty if the task does not set it.
owner=${owner?}
group=${group?}
# An argument of chmod.
mode=${mode?}
# Whether the contents get the same attributes.
recurses=${recurses?}
# The umask for new directories.
mask=${mask?}

# The mode comes last, because chown clears the set-ID bits.
set_attributes() {
  [ -z "$owner" ] || chown "$owner" "$1" || return
  [ -z "$group" ] || chgrp "$group" "$1" || return
  [ -z "$mode" ] || chmod "$mode" "$1"
}

if "$is_new"; then
  # A symbolic mode applies to the mode that mkdir sets, including an inherited set-group-ID bit.
  case $mode in 0*) umask 077 ;; *) umask "$mask" ;; esac
  # As with Ansible, missing parents get the same attributes.
  directory=$path
  set --
  while [ -n "$directory" ] && [ ! -d "$directory" ]; do
    set -- "$directory" "$@"
    directory=${directory%/*}
  done
  [ $# -gt 0 ] || set -- "$path"
  for directory; do
    if [ -d "$directory" ]; then created=false; else created=true; mkdir "$directory"; fi
    # A new directory without its attributes is removed, because the next run would consider it complete.
    set_attributes "$directory" || { ! "$created" || rmdir "$directory"; exit 1; }
  done
else
  set_attributes "$path"
fi

if "$recurses"; then
  # Files with the right owner are skipped: chown would still clear their set-ID bits and capabilities.
  [ -z "$owner" ] || find -H "$path" -mindepth 1 ! -user "$owner" -exec chown -h "$owner" {} +
  [ -z "$group" ] || find -H "$path" -mindepth 1 ! -group "$group" -exec chgrp -h "$group" {} +
  [ -z "$mode" ] || find -H "$path" -mindepth 1 ! -type l -exec chmod "$mode" {} +
fi
