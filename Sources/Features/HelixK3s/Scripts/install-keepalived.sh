# Installs keepalived, and curl for its health check, if they are missing.

. package-change.sh

# An interrupted installation can leave a program without its libraries.
is_installed() {
  command -v "$1" >/dev/null || return 1
  case $(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null) in unpacked | half-*) return 1 ;; esac
}

# Only missing programs are named, because the package curl conflicts with curl-minimal on RHEL 9.
missing=''
for program in keepalived curl; do is_installed "$program" || missing="$missing $program"; done
[ -n "$missing" ] || exit 0

# zypper also exits with a status above 0 after it has installed the packages, such as 106 for a skipped repository.
# shellcheck disable=SC2086  # Each name is one argument.
helix_install_packages $missing || :
for program in $missing; do
  is_installed "$program" || { echo "$program could not be installed" >&2 && exit 1; }
done
