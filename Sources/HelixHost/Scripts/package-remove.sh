# Removes packages. Fails without a change if apt would also remove a package that the task does not name.
#
# The plan has checked that already, but an earlier task may have installed something since.

# remove or purge.
verb=${verb?}
# The packages to remove, separated by spaces.
names=${names?}
# All packages that the task names, one per line.
allowed=${allowed?}

. package-commands.sh

set --
for name in $names; do
  case $(dpkg-query -W -f '${db:Status-Status}' "$name" 2>/dev/null) in
    '' | not-installed) ;;
    config-files) [ "$verb" = remove ] || set -- "$@" "$name" ;;
    *) set -- "$@" "$name" ;;
  esac
done
[ $# -gt 0 ] || exit 0

others=$(helix_apt_get -s "$verb" "$@" | awk '$1 == "Remv" || $1 == "Purg" { print $2 }' |
  grep -vxF -e "$allowed" || :)
# shellcheck disable=SC2086  # Splitting joins the names into one line.
if [ -n "$others" ]; then echo "apt would also remove these packages:" $others >&2; exit 1; fi
helix_apt_change "$verb" "$@"
