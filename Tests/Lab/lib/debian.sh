# shellcheck shell=bash
# Packages of any Debian release, without a change to the apt sources of this machine.

# debian_keyring: a keyring that verifies Debian 12 and 13. Ubuntu 22.04's is too old for both, so there the keyring
# comes from Debian's server, and is verified by its TLS certificate.
debian_keyring() (
  local root=''
  if [[ ! -e /usr/share/keyrings/debian-archive-bookworm-automatic.gpg ]]; then
    root=$CACHE/keyring
    exec 6>"$root.lock"
    flock 6
    [[ -d $root ]] || {
      apt_unpack 'deb [trusted=yes] https://deb.debian.org/debian bookworm main' "$root.partial" \
        debian-archive-keyring >&2 && mv "$root.partial" "$root"
    }
  fi
  echo "$root/usr/share/keyrings/debian-archive-keyring.gpg"
)

# debian_source SUITE: an apt source line, with this machine's Debian mirror if it has one.
# shellcheck disable=SC2016  # apt fills in these names, not the shell
debian_source() {
  local address
  address=$(apt-get indextargets --format '$(LABEL)|$(REPO_URI)' 'Created-By: Packages' |
    awk -F '|' '$1 == "Debian" && $2 ~ /^https?:/ && !found++ { print $2 }')
  echo "deb [signed-by=$(debian_keyring)] ${address:-http://deb.debian.org/debian} $1 main"
}

# debian_unpack SUITE DIRECTORY PACKAGE…: extracts the packages, without their dependencies.
debian_unpack() { apt_unpack "$(debian_source "$1")" "${@:2}"; }

# apt_unpack SOURCE-LINE DIRECTORY PACKAGE…
apt_unpack() (
  local state=$2.apt target=$2 file
  mkdir -p "$state"/{lists/partial,cache,empty}
  cd "$state" || exit
  echo "$1" >sources.list
  local -a apt=(
    apt-get -qq -o Acquire::Languages=none -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)"
    -o Dir::Etc::sourcelist="$state/sources.list" -o Dir::Etc::sourceparts="$state/empty"
    -o Dir::State::lists="$state/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$state/cache"
  )
  "${apt[@]}" update && "${apt[@]}" download "${@:3}" || exit
  for file in *.deb; do dpkg-deb --extract "$file" "$target" || exit; done
  rm -rf "$state"
)
