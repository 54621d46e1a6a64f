# Deletes the nodes of a restored snapshot whose machines are gone, and marks the restore as complete.
# Prints the output of kubectl.

# A line of `NODE-NAME MACHINE-ID` for each of the other reachable machines.
machines=${machines?}
# The names of the nodes in the inventory, separated by spaces.
declared=${declared?}
# The label key of the nodes to keep even if they are unreachable; may be empty.
kept_label=${kept_label?}

. data-dir.sh
. kubectl.sh
. webhooks.sh

# `rows FIELD ARGUMENT…` lists objects, and prints the name and one field of each.
rows() {
  field=$1
  shift
  helix_kubectl get "$@" -o jsonpath="{range .items[*]}{.metadata.name} {$field}{\"\\n\"}{end}"
}

# Prints the nodes whose names belong to other machines now. Those machines cannot join while the nodes exist.
replaced_nodes() {
  ids=$(rows .status.nodeInfo.machineID nodes) || return
  printf '%s\n' "$ids" | while read -r name found; do
    id=$(printf '%s\n' "$machines" | awk -v name="$name" '$1 == name { print $2 }')
    [ -z "$id" ] || [ -z "$found" ] || [ "$found" = "$id" ] || echo "$name"
  done
}

# Prints the name and the Ready status of each node that is not in the inventory and has no label that keeps it.
undeclared_nodes() {
  statuses=$(rows '.status.conditions[?(@.type=="Ready")].status' nodes ${kept_label:+-l "!$kept_label"}) || return
  printf '%s\n' "$statuses" | while read -r name ready; do
    case " $declared " in *" $name "*) ;; *) [ -z "$name" ] || echo "$name $ready" ;; esac
  done
}

# Prints those of these nodes that are unreachable. It waits until each one is either that, or has renewed its lease.
#
# The controller manager first waits 15 s for its own lease, and then up to 50 s for each node (kubernetes
# `node-monitor-grace-period`).
lost_nodes() {
  first_leases='' deadline=$(($(date +%s) + 180))
  while :; do
    nodes=$(undeclared_nodes) || return
    undecided=$(printf '%s\n' "$nodes" | awk 'NF && $2 != "Unknown" { print $1 }')
    if [ -z "$undecided" ] || [ "$(date +%s)" -ge "$deadline" ]; then break; fi
    leases=$(rows .spec.renewTime leases -n kube-node-lease) || return
    first_leases=${first_leases:-$leases}
    renewed=$(printf '%s\n' "$leases" | grep -vxF -e "$first_leases" | cut -d ' ' -f 1)
    printf '%s\n' "$undecided" | grep -qvxF -e "$renewed" || break
    sleep 3
  done
  printf '%s\n' "$nodes" | awk '$2 == "Unknown" { print $1 }'
}

# `delete_nodes NAME…` deletes nodes, and waits until k3s has removed its finalizers.
#
# The controllers that remove them run only when this server has the leases k3s and k3s-etcd. It waits 45 s for those
# of the snapshot to expire (k3s pkg/server/server.go, `runControllers`; rancher/wrangler pkg/leader/leader.go).
delete_nodes() {
  helix_kubectl delete node "$@" --ignore-not-found --wait=false || return
  deadline=$(($(date +%s) + 300))
  while :; do
    if finalizers=$(helix_kubectl get node "$@" --ignore-not-found -o jsonpath='{..metadata.finalizers}'); then
      case $finalizers in *wrangler.cattle.io/*) ;; *) return 0 ;; esac
    fi
    # A webhook that fails this update also fails that of k3s.
    if helix_kubectl annotate --overwrite --dry-run=server node "$@" helix.infra/retry=dry-run 2>&1 |
      grep 'failed calling webhook' >&2
    then return 1; fi
    [ "$(date +%s)" -lt "$deadline" ] || { echo "k3s has not finished deleting the nodes $*" >&2; return 1; }
    sleep 2
  done
}

replaced=$(replaced_nodes)
lost=$(lost_nodes)
# The passwords come first, because the next run does not find a node that is already deleted.
for name in $replaced; do
  helix_despite_webhooks helix_kubectl -n kube-system delete secret "$name.node-password.k3s" --ignore-not-found \
    --wait=false
done
# shellcheck disable=SC2086  # Each name is one word.
[ -z "$replaced$lost" ] || helix_despite_webhooks delete_nodes $replaced $lost

rm -f "$helix_data/server/db/etcd/helix-restored"
# A marker that reappears after a power loss would skip the next restore of the same snapshot.
sync "$helix_data/server/db/etcd" 2>/dev/null || :
