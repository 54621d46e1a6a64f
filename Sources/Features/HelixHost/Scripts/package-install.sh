# Installs packages. Fails without a change if apt would remove a package that the plan does not name.

# The age in seconds at which the package lists are refreshed first; empty for never.
max_age=${max_age?}
# The packages that may be removed, one per line.
allowed=${allowed?}
# The packages to mark as manually installed, separated by spaces.
manual=${manual?}
# The options and packages for `apt-get install`.
set -- "$@"

. package-change.sh

# The age is that of get_cache_mtime() in ansible/modules/apt.py. Lists that were just deleted count as new there, so
# this also refreshes lists that cannot satisfy the task.
needs_refresh() {
  [ -n "$max_age" ] || return 1
  helix_apt_paths
  [ -e "$helix_apt_stamp" ] || helix_apt_stamp=$helix_apt_lists
  [ "$max_age" -eq 0 ] || [ "$(helix_file_age "$helix_apt_stamp")" -gt "$max_age" ] ||
    ! helix_apt_get -s install "$@" >/dev/null 2>&1
}

helix_apt_wait
if needs_refresh "$@"; then helix_apt_refresh; fi
helix_apt_change_removing "$allowed" install "$@"
# shellcheck disable=SC2086  # Each name is one argument.
[ -z "$manual" ] || helix_apt_run apt-mark -qq manual $manual
