# shellcheck shell=bash
# Packages of any Debian release, without a change to the apt sources of this machine.

readonly DEBIAN_KEYRING=/usr/share/keyrings/debian-archive-keyring.gpg

# debian_source SUITE: an apt source line, with this machine's Debian mirror if it has one.
# shellcheck disable=SC2016  # apt fills in these names, not the shell
debian_source() {
  local address
  address=$(apt-get indextargets --format '$(LABEL)|$(REPO_URI)' 'Created-By: Packages' |
    awk -F '|' '$1 == "Debian" && $2 ~ /^https?:/ && !found++ { print $2 }')
  echo "deb [signed-by=$DEBIAN_KEYRING] ${address:-http://deb.debian.org/debian} $1 main"
}

# debian_unpack SUITE DIRECTORY PACKAGE…: extracts the packages, without their dependencies.
debian_unpack() (
  local state=$2.apt target=$2 file
  mkdir -p "$state"/{lists/partial,cache,empty}
  cd "$state" || exit
  debian_source "$1" >sources.list
  shift 2
  local -a apt=(
    apt-get -qq -o Acquire::Languages=none -o Acquire::Retries=3 -o APT::Sandbox::User="$(id -un)"
    -o Dir::Etc::sourcelist="$state/sources.list" -o Dir::Etc::sourceparts="$state/empty"
    -o Dir::State::lists="$state/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$state/cache"
  )
  "${apt[@]}" update
  "${apt[@]}" download "$@"
  for file in *.deb; do dpkg-deb --extract "$file" "$target"; done
)
