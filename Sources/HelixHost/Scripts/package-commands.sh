# `helix_apt_get ARGUMENT…` runs apt-get.
#
# Without Pattern-Only, a name that no package has, such as gcc-1.2, is a pattern that matches many.
helix_apt_get() { apt-get -qq -o APT::Cmd::Pattern-Only=true "$@"; }

# `helix_apt_change ARGUMENT…` runs an apt-get that changes the host, without prompts.
#
# needrestart is suspended, because it would restart k3s on every node at once.
# Another apt may hold the lock just after boot, so this waits for it.
# The dpkg options are DPKG_OPTIONS of ansible/modules/apt.py. Without `confdef`, the ucf of Debian 13 does not update
# configuration files that the user never edited.
helix_apt_change() {
  export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
  helix_apt_get -y -o DPkg::Lock::Timeout=120 \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}
