# Loads the nftables table that keeps the pods of a drill from connecting outside the cluster. Prints nothing.

# The addresses and networks that all pods may reach, separated by spaces.
destinations=${destinations?}
# The file that receives the time of the first load since boot.
started=${started?}

set -eu
# One rule per destination, because the elements of a set must not overlap.
allowed=$(for destination in $destinations; do
  case $destination in *:*) family=ip6 ;; *) family=ip ;; esac
  echo "$family daddr $destination accept"
done)

# One transaction replaces the table. A drop is final, whatever the chains of k3s accept (nft(8), "Verdict statement").
nft -f - <<END
table inet helix_drill
delete table inet helix_drill
table inet helix_drill {
  # The exemptions expire if drill-exemptions.sh stops running.
  set exempt4 { type ipv4_addr; timeout 1m; }
  set exempt6 { type ipv6_addr; timeout 1m; }
  chain forward {
    type filter hook forward priority filter - 10; policy drop;
    ct state established,related accept
    # Cilium can hide one direction of a connection from conntrack. A segment with ACK cannot open a connection.
    tcp flags & ack == ack accept
    # These interfaces lead to pods, whose addresses Cilium and Calico can allocate outside cluster-cidr.
    oifname { "cni0", "vxlan.calico", "vxlan-v6.calico", "wireguard.cali", "tunl0" } accept
    oifname "cilium_*" accept
    oifname "lxc*" accept
    oifname "cali*" accept
    ip saddr @exempt4 accept
    ip6 saddr @exempt6 accept
    $allowed
    # Not a reject: a new pod retransmits its SYN until its exemption has been added.
    counter drop
  }
}
END
[ -s "$started" ] || date -u +%Y-%m-%dT%H:%M:%SZ >"$started"
