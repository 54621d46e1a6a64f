# Prints the state of a virtual IP as seen from this server:
#
#   holds             this server has the address
#   elsewhere         the address is behind a router
#   answered          another machine responds for it, and keepalived does not run for it yet
#   source ADDRESS    the server's own address in that network
#   interface NAME
#   active            keepalived runs
#   missing PACKAGE   for keepalived and curl, if it is not installed
#   uninstallable     keepalived or curl is missing, and no package manager can install it
#   ownership WORD    `edited` or `unmanaged`, if keepalived.conf belongs to the user
#   config LINE       otherwise, for each of its lines
#   check LINE        for each line of its health check
#   whole

helix_address=${helix_address?}

. package-query.sh
. keepalived.sh

helix_active=
if systemctl is-active --quiet keepalived; then helix_active=yes && echo active; fi
if helix_row=$(ip -o address show to "$helix_address" | grep .); then
  echo holds
  helix_interface=$(printf '%s\n' "$helix_row" | awk 'NR == 1 { print $2 }')
  case $helix_address in *:*) helix_family=-6 ;; *) helix_family=-4 ;; esac
  # The holder has no route that selects its source. A reload with another source would release the virtual IP
  # (keepalived vrrp.c, `vrrp_exist`), so the configured one is preferred.
  helix_configured=$(awk '$1 == "unicast_src_ip" { print $2; exit }' "$helix_keepalived_config" 2>/dev/null)
  helix_source=$(ip -o "$helix_family" address show dev "$helix_interface" scope global |
    awk -v own="$helix_address" -v configured="$helix_configured" '{ sub("/.*", "", $4) }
      $4 != own && (source == "" || $4 == configured) { source = $4 } END { print source }')
else
  helix_row=$(ip -o route get "$helix_address" 2>/dev/null)
  case $helix_row in *' via '*) echo elsewhere ;; esac
  helix_interface=$(printf '%s\n' "$helix_row" | sed -n 's/.* dev \([^ ]*\).*/\1/p')
  helix_source=$(printf '%s\n' "$helix_row" | sed -n 's/.* src \([^ ]*\).*/\1/p')
  if [ -z "$helix_active" ] || ! grep -qswF "$helix_address" "$helix_keepalived_config"; then
    # The connection attempt fills the neighbour table, a cache that may still have an earlier holder of the address.
    ip neighbour flush to "$helix_address" 2>/dev/null || true
    # shellcheck disable=SC2016  # bash expands it.
    timeout 2 bash -c ': >"/dev/tcp/$0/6443"' "$helix_address" 2>/dev/null || true
    ip neighbour show "$helix_address" | grep -q lladdr && echo answered
  fi
fi
echo "source $helix_source"
echo "interface $helix_interface"
for helix_package in keepalived curl; do command -v "$helix_package" >/dev/null || echo "missing $helix_package"; done
{ command -v keepalived && command -v curl || helix_package_manager; } >/dev/null || echo uninstallable
if helix_managed_address >/dev/null; then
  # A comment may still have a password.
  sed 's/auth_pass.*/auth_pass/; s/^/config /' "$helix_keepalived_config"
elif helix_has_keepalived_header && grep -qwF "$helix_address" "$helix_keepalived_config"; then
  echo ownership edited
elif [ -s "$helix_keepalived_config" ]; then
  echo ownership unmanaged
fi
echo
sed 's/^/check /' /etc/keepalived/k3s-api 2>/dev/null
echo
echo whole
