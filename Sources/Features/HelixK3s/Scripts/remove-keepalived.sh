# `helix_remove_keepalived` stops and disables keepalived and deletes its files, if helix-infra wrote them.
#
# keepalived removes the virtual IP when it stops. The package stays installed.
helix_remove_keepalived() {
  grep -qs '^# Written by helix-infra' /etc/keepalived/keepalived.conf || return 0
  # The unit is missing if the package was removed.
  systemctl disable --quiet --now keepalived || ! systemctl is-active --quiet keepalived || return
  rm -f /etc/keepalived/keepalived.conf /etc/keepalived/k3s-api
}
