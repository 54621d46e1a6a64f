# Replaces the InternalIP addresses of a Node, and keeps its other addresses.
#
# It also sets the annotation from which k3s's cloud controller would restore the old addresses (k3s
# pkg/cloudprovider/instances.go, `InstanceMetadata`).

node=${node?}
# The new addresses, separated by commas.
addresses=${addresses?}

. kubectl.sh

current=$(helix_kubectl get node "$node" -o jsonpath='{range .status.addresses[*]}{.type} {.address}{"\n"}{end}') || exit
list=$(printf '%s\n' "$current" | awk -v new="$addresses" '
  function add(type, address) { printf "%s{\"type\":\"%s\",\"address\":\"%s\"}", (added++ ? "," : ""), type, address }
  BEGIN { count = split(new, items, ","); for (i = 1; i <= count; i++) add("InternalIP", items[i]) }
  NF == 2 && $1 != "InternalIP" { add($1, $2) }')
helix_kubectl patch node "$node" --subresource=status --type=merge -p \
  "{\"metadata\":{\"annotations\":{\"k3s.io/internal-ip\":\"$addresses\"}},\"status\":{\"addresses\":[$list]}}"
