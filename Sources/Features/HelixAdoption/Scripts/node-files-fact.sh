# Prints what `init` imports or lists from a node, as `NodeFiles` reads it. The output contains the cluster's tokens.

# The `server` directory in the data directory; empty on an agent.
helix_server=${helix_server?}
# The jsonpath of the Plans of system-upgrade-controller.
helix_plan_rows=${helix_plan_rows?}

. token.sh
. kubectl.sh
. keepalived.sh

[ ! -f /etc/rancher/k3s/registries.yaml ] || echo registries
if [ -n "$helix_server" ]; then
  for helix_name in token agent-token; do
    # Without an agent token, k3s links that file to the server's token (pkg/server/server.go, `printTokens`).
    if [ "$helix_name" = agent-token ] && [ -L "$helix_server/$helix_name" ]; then continue; fi
    [ -s "$helix_server/$helix_name" ] || continue
    helix_read_token "$helix_server/$helix_name" || exit
    printf '%s %s\n' "$helix_name" "$helix_rest"
  done
  if helix_address=$(helix_managed_address) && systemctl is-enabled --quiet keepalived 2>/dev/null; then
    echo "virtual-ip $helix_address"
  fi
  (cd "$helix_server/manifests" 2>/dev/null && find . ! -type d) | sed 's|^\./|manifest |'
  helix_kubectl_within 10 get daemonsets --all-namespaces \
    -o 'jsonpath={range .items[*]}daemonset {.metadata.namespace}/{.metadata.name}{"\n"}{end}' 2>/dev/null
  helix_kubectl_within 10 get plans.upgrade.cattle.io --all-namespaces -o jsonpath="$helix_plan_rows" 2>/dev/null
fi
echo end
