# `helix_selinux_state` prints the lines that `SELinuxState` reads, and nothing if SELinux is disabled.
#
# The files and programs are those that k3s install.sh tests in `setup_selinux`.
helix_selinux_state() {
  selinuxenabled 2>/dev/null || return 0
  echo selinux
  # A host that is permissive only until its next boot counts as enforcing.
  if [ "$(getenforce)" = Enforcing ] || grep -qs '^[[:space:]]*SELINUX=enforcing' /etc/selinux/config; then
    echo selinux-enforcing
  fi
  [ ! -f /usr/share/selinux/packages/k3s.pp ] || echo selinux-policy
  [ ! -x /usr/bin/dnf ] || echo selinux-dnf
  [ ! -x /usr/sbin/transactional-update ] || echo selinux-transactional
  (
    # shellcheck disable=SC1091  # The file is on the host.
    . /etc/os-release
    printf 'selinux-%s %s\n' id "${ID:-}" like "${ID_LIKE:-}" version "${VERSION_ID:-}" variant "${VARIANT_ID:-}" \
      ostree "${OSTREE_VERSION:-}"
  )
}
