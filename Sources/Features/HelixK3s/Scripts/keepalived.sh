# Functions for the keepalived configuration of the virtual IP.

helix_keepalived_config=/etc/keepalived/keepalived.conf

helix_has_keepalived_header() {
  [ -s "$helix_keepalived_config" ] && head -n 1 "$helix_keepalived_config" | grep -q '^# Written by helix-infra'
}

# `helix_managed_address` prints the virtual IP, if the file has one. It fails unless helix-infra wrote the file, or if
# the user has added something whose removal would interrupt traffic.
#
# Syntax: keepalived lib/parser.c, `decomment`, `alloc_value_block` and `check_include`. Lines that start with `@`, `$`
# or `~` are conditions, definitions and sequences.
helix_managed_address() {
  helix_has_keepalived_header && awk '
    { sub(/[#!].*/, ""); gsub(/["\r]/, ""); gsub(/[{}]/, " & "); first = 1 }
    $1 ~ /^([@$~]|auth|include|static_|virtual_(server|routes|rules|ipaddress_excluded))/ { foreign = 1 }
    $1 == "vrrp_instance" { instances++ }
    $1 == "virtual_ipaddress" { inside = 1; first++ }
    $first == "{" { first++ }
    inside && first <= NF && $first != "}" { addresses++; address = $first }
    $NF == "}" { inside = 0 }
    END { if (foreign || addresses > 1 || instances > 1) exit 1; print address }' "$helix_keepalived_config"
}

# `helix_remove_keepalived` stops and disables keepalived and deletes its files, if helix-infra manages them.
#
# keepalived removes the virtual IP when it stops. The package stays installed.
helix_remove_keepalived() {
  helix_managed_address >/dev/null || return 0
  # The unit is missing if the package was removed.
  systemctl disable --quiet --now keepalived || ! systemctl is-active --quiet keepalived || return
  rm -f "$helix_keepalived_config" /etc/keepalived/k3s-api
}
