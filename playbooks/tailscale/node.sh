#!/bin/sh
# Joins the tailnet as a node, and advertises ROUTES: the node's address, and then any others, separated by commas.
# The paths in comments are those of tailscale/tailscale v1.102 and cilium/cilium v1.17.
# usage: tailscale-join ROUTES
set -eu

routes=$1

# Cilium keeps a pod's identity in the bits of the packet mark that Tailscale uses to bypass the tunnel, which would
# misroute one identity in 256 (cilium/cilium#36104). Only Cilium sets the bits 0xf00 (bpf/lib/common.h).
# systemd-networkd deletes rules of other protocols.
ip rule show pref 5200 | grep -q 0xf00 ||
  ip rule add pref 5200 not fwmark 0/0xf00 lookup 52 protocol kernel

# These rules replace Tailscale's own, which depend on the same bits (util/linuxfw/iptables_runner.go).
# - Tailscale would prefer Cilium's pod network as a path, and so route its tunnel through itself (tailscale/tailscale#1552).
#   The receiver drops those probes. IPAddressDeny would make the sender rebind its sockets (wgengine/magicsock, shouldRebind).
# - tailscaled enforces the access policy before a packet reaches tailscale0.
# - The virtual IP needs SNAT, because the server that routes it is not always the one that holds it.
iptables-restore --wait --noflush <<END
*filter
:TAILNET-INPUT -
:TAILNET-FORWARD -
-A TAILNET-INPUT -i cilium_+ -p udp --dport 41641 -j DROP
-A TAILNET-INPUT -p udp --dport 41641 -j ACCEPT
-A TAILNET-INPUT -i tailscale0 -j ACCEPT
-A TAILNET-INPUT ! -i lo -s 100.64.0.0/10 -j DROP
-A TAILNET-FORWARD -i tailscale0 -d $routes -j ACCEPT
-A TAILNET-FORWARD -o tailscale0 -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
COMMIT
*nat
:TAILNET-POSTROUTING -
-A TAILNET-POSTROUTING -s 100.64.0.0/10 -d $routes -j MASQUERADE
COMMIT
END
hook() { iptables --wait -t "$1" -C "$2" -j "TAILNET-$2" 2>/dev/null || iptables --wait -t "$1" -I "$2" -j "TAILNET-$2"; }
hook filter INPUT
hook filter FORWARD
hook nat POSTROUTING

status() { tailscale status --json --peers=false; }

# A device that is logged in ignores the key (cmd/tailscale/cli/up.go). Its tags are unknown while tailscaled starts.
case $(status) in
*'"tag:k3s-node"'* | *'"NoState"'* | *'"Starting"'*) reauthenticate=false ;;
*) reauthenticate=true ;;
esac
# A node must not accept routes: they would take precedence over the LAN, also for etcd (tailscale/tailscale#3104).
tailscale up --reset --timeout=60s --auth-key=file:/etc/tailscale-key --force-reauth="$reauthenticate" \
  --advertise-tags=tag:k3s-node --advertise-routes="$routes" --accept-routes=false --accept-dns=false --netfilter-mode=off

# Tailscale's default netfilter mode sets src_valid_mark, and never resets it (wgengine/router/osrouter/router_linux.go).
# The kernel then drops the packets for Cilium's proxy (cilium/cilium#48706). A default route of wg-quick needs the setting.
ip rule show | grep -q suppress_prefixlength || echo 0 >/proc/sys/net/ipv4/conf/all/src_valid_mark

# `is_approved SECONDS` waits until the node's address is among the device's AllowedIPs (client/web/web.go).
is_approved() {
  for _ in $(seq "$1"); do
    case $(status) in *"\"${routes%%,*}\""*) return 0 ;; esac
    sleep 1
  done
  return 1
}
is_approved 5 && exit
# A corrected policy approves only routes that are advertised again (Tailscale's policy file syntax, "Auto approvers").
tailscale set --advertise-routes=
sleep 5
tailscale set --advertise-routes="$routes"
is_approved 20 && exit
echo "Tailscale has not approved the route ${routes%%,*}." \
  'Enter the network of the nodes under autoApprovers in the access policy, and run "task linode" again.' >&2
exit 1
