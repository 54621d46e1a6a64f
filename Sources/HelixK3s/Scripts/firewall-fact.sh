# Prints the kernel's rules for incoming packets, as `Firewall` reads them.
#
# It never runs ufw or firewall-cmd, which are slow, and whose output omits rules from their files.

PATH=$PATH:/usr/sbin:/sbin

# The rules of kube-proxy and of the network policy controller concern only Services and pods, and can be thousands.
if grep -qsiE '^(ENABLED=.?yes|FirewallBackend=iptables)' /etc/ufw/ufw.conf /etc/firewalld/firewalld.conf; then
  for helix_program in iptables ip6tables; do
    { timeout 10 "$helix_program" -w 5 -S 2>/dev/null && echo complete; } |
      sed -e '/KUBE-/d' -e '/0x20000\/0x20000/d' -e "s/^/$helix_program /"
  done
fi

if command -v nft >/dev/null; then
  # A chain named INPUT in the family ip or ip6 belongs to iptables, whose matches nft cannot print.
  timeout 10 nft -t list chains 2>/dev/null | awk '
    $1 == "table" { family = $2; table = $3 }
    $1 == "chain" { chain = $2 }
    /type filter hook input / && family ~ /^(ip|ip6|inet)$/ &&
      (family == "inet" || chain != "INPUT") && !seen[family, table]++ { print family, table }' |
    while read -r helix_family helix_table; do
      helix_rules=$(timeout 10 nft -j -t list table "$helix_family" "$helix_table" 2>/dev/null)
      # The elements of named sets are read only if a set may accept packets: a blocklist can be very large.
      case $helix_rules in
      *'"@'*'"accept":'* | *'"accept":'*'"@'*)
        helix_rules=$(timeout 10 nft -j list table "$helix_family" "$helix_table" 2>/dev/null | head -c 500000)
        ;;
      esac
      printf 'nft %s %s %s\n' "$helix_family" "$helix_table" "$helix_rules"
    done
fi

if command -v firewall-cmd >/dev/null && systemctl is-active --quiet firewalld.service; then echo firewalld; fi
