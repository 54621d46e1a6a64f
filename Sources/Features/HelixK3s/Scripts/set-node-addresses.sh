# Replaces each InternalIP of a Node that its host does not have. Prints kubectl's output if there is one.
#
# It also sets the annotation from which k3s's cloud controller would restore the old addresses (k3s
# pkg/cloudprovider/instances.go, `InstanceMetadata`).

node=${node?}
# All addresses of the node's host, separated by spaces.
host_addresses=${host_addresses?}
# The replacement for each IP family; empty if the host has none.
ipv4=${ipv4?}
ipv6=${ipv6?}
# True if this host is the node, and its k3s has already started with the old addresses.
restarts=${restarts?}

. kubectl.sh
. webhooks.sh

# `read_addresses` sets `internal` to the new InternalIPs, `entries` to all addresses as JSON, and `is_outdated`.
read_addresses() {
  current=$(helix_kubectl get node "$node" --ignore-not-found \
    -o jsonpath='{range .status.addresses[*]}{.type} {.address}{"\n"}{end}') || return
  internal='' entries='' is_outdated=false
  while read -r type address; do
    if [ "$type" = InternalIP ]; then
      case " $host_addresses " in *" $address "*) ;; *)
        case $address in *:*) address=$ipv6 ;; *) address=$ipv4 ;; esac
        is_outdated=true ;;
      esac
      case "$internal," in *",$address,"*) continue ;; esac
      internal=$internal${address:+,$address}
    fi
    [ -z "$address" ] || entries="$entries,{\"type\":\"$type\",\"address\":\"$address\"}"
  done <<END
$current
END
}

write_addresses() {
  metadata="{\"annotations\":{\"k3s.io/internal-ip\":\"${internal#,}\"}}"
  helix_despite_webhooks helix_kubectl patch node "$node" --subresource=status --type=merge \
    -p "{\"metadata\":$metadata,\"status\":{\"addresses\":[${entries#,}]}}"
}

# A server that exits because of its old address serves the API for only a few seconds after each start.
deadline=$(($(date +%s) + 300))
was_outdated=false
until read_addresses && { ! $is_outdated || { was_outdated=true && write_addresses; }; }; do
  [ "$(date +%s)" -lt "$deadline" ] || exit 1
  sleep 1
done

# That process may be about to exit, which would fail the steps that follow.
if $was_outdated && $restarts; then
  systemctl stop k3s.service
  systemctl --no-block start k3s.service
fi
