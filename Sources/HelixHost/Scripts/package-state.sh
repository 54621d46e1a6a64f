# Prints the state of packages of the machine's own architecture. Exits with 3 if the host has no dpkg.
#
# package STATUS NAME VERSION  dpkg knows the package
# provided NAME                an installed package provides this name
# automatic NAME               apt installed it as a dependency, and would remove it with its dependents
# newest NAME VERSION          the version that apt would install
# removes NAME                 apt would remove it with one of the packages

# Package names, separated by spaces.
names=${names?}
# present, latest, absent or purged.
state=${state?}

. package-commands.sh

command -v dpkg-query >/dev/null || exit 3
arch=$(dpkg --print-architecture)
export names arch

dpkg-query -W -f '${db:Status-Status} ${Package} ${Architecture} ${Version} ${Provides}\n' | awk '
  BEGIN { n = split(ENVIRON["names"], list, " "); for (i = 1; i <= n; i++) asked[list[i]] = 1 }
  $3 != "all" && $3 != ENVIRON["arch"] { next }
  $2 in asked { print "package " $1 " " $2 " " $4 }
  $1 ~ /^(installed|triggers-)/ {
    for (i = 5; i <= NF; i++) {
      sub(/,$/, "", $i)
      if ($i in asked) print "provided " $i
    }
  }'
status=$?

case $state in
  present | latest)
    awk 'BEGIN { n = split(ENVIRON["names"], list, " "); for (i = 1; i <= n; i++) asked[list[i]] = 1 }
      $1 == "Package:" { name = $2 }
      $1 == "Architecture:" { own = $2 == ENVIRON["arch"] }
      $1 == "Auto-Installed:" && $2 == 1 && own && name in asked { print "automatic " name }
    ' /var/lib/apt/extended_states 2>/dev/null
    ;;
  absent | purged)
    for name in $names; do helix_apt_get -s remove "$name" 2>/dev/null; done |
      awk '$1 == "Remv" { print "removes " $2 }' | sort -u
    ;;
esac

if [ "$state" = latest ]; then
  # shellcheck disable=SC2086  # Each name is one argument.
  LC_ALL=C apt-cache policy $names 2>/dev/null | awk '
    /^[^ ]/ { name = $1; sub(/:.*/, "", name) }
    $1 == "Candidate:" && $2 != "(none)" { print "newest " name " " $2 }'
fi
exit "$status"
