# Removes packages. Fails without a change if apt would also remove a package that the task does not name.

# remove or purge.
verb=${verb?}
# All packages that the task names, one per line.
allowed=${allowed?}
# The packages to remove. One with a version, such as jq=1.6*, is removed only if that version is installed.
set -- "$@"

. package-change.sh

helix_apt_wait
for package; do
  shift
  name=${package%%=*} version='*'
  [ "$name" = "$package" ] || version=${package#*=}
  case $(dpkg-query -W -f '${db:Status-Status}' "$name" 2>/dev/null) in
    '' | not-installed) continue ;;
    config-files) [ "$verb" = purge ] || continue ;;
  esac
  # shellcheck disable=SC2254  # The version is a pattern.
  case $(dpkg-query -W -f '${Version}\n' "$name" | head -n 1) in $version) set -- "$@" "$name" ;; esac
done
[ $# -eq 0 ] || helix_apt_change_removing "$allowed" "$verb" "$@"
