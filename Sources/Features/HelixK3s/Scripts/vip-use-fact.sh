# Prints what a node has to do with a virtual IP that cluster.yaml no longer declares:
#
#   address IP        the virtual IP in a keepalived.conf that helix-infra wrote
#   enabled           that keepalived runs, or starts at boot
#   endpoint WORD     `same` or `other`, if the endpoint resolves to an address
#   balancer URL      the default server of the agent's load balancer
: inline

# The endpoint without a port, or empty; and the node's data directory.
helix_endpoint=${helix_endpoint?}
helix_directory=${helix_directory?}

. keepalived.sh

helix_resolve() { timeout 5 getent ahosts "$1" 2>/dev/null | awk '{ print $1 }'; }

# An address to which the user has added a prefix length is theirs.
if helix_address=$(helix_managed_address) && case $helix_address in "" | */*) false ;; esac; then
  echo "address $helix_address"
  if systemctl is-active --quiet keepalived || systemctl is-enabled --quiet keepalived 2>/dev/null; then
    echo enabled
  fi
  if [ -n "$helix_endpoint" ] && helix_found=$(helix_resolve "$helix_endpoint" | grep .); then
    # An IPv6 address has several spellings.
    helix_plain=$(helix_resolve "$helix_address" | head -n 1)
    if printf '%s\n' "$helix_found" | grep -qxF "${helix_plain:-$helix_address}"
    then echo endpoint same; else echo endpoint other; fi
  fi
fi
# The agent rewrites the URL when it starts (k3s pkg/agent/loadbalancer/config.go).
helix_balancer=$helix_directory/agent/etc/k3s-agent-load-balancer.json
[ ! -f "$helix_balancer" ] || sed -n 's/.*"ServerURL": *"\([^"]*\)".*/balancer \1/p' "$helix_balancer"
