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

# A new machine cannot join under the name of a node that belonged to another machine.
while read -r name id <&3; do
  [ -n "$name" ] || continue
  found=$(helix_kubectl get node "$name" --ignore-not-found \
    -o jsonpath='{.status.nodeInfo.machineID}')
  if [ -n "$found" ] && [ "$found" != "$id" ]; then
    # This waits for the deletion: the node of a server remains until etcd has removed its member.
    helix_despite_webhooks helix_kubectl delete node "$name" --timeout=50s
    helix_despite_webhooks helix_kubectl -n kube-system delete secret "$name.node-password.k3s" --ignore-not-found \
      --wait=false
  fi
done 3<<END
$machines
END

# `others [FLAG…]` prints the name and the Ready status of each node that is not in the inventory.
others() {
  helix_kubectl get nodes "$@" -o jsonpath='{range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}' |
    while read -r name ready; do
      case " $declared " in *" $name "*) ;; *) echo "$name $ready" ;; esac
    done
}
# The status of an unreachable node becomes Unknown after 40 s. Any other node is running, and is kept.
tries=0
while [ "$tries" -lt 15 ] && others | grep -qv ' Unknown$'; do
  tries=$((tries + 1))
  sleep 5
done
if [ -n "$kept_label" ]; then others -l "!$kept_label"; else others; fi | while read -r name ready; do
  [ "$ready" != Unknown ] || helix_despite_webhooks helix_kubectl delete node "$name" --ignore-not-found --wait=false
done

rm -f "$helix_data/server/db/etcd/helix-restored"
# A marker that reappears after a power loss would skip the next restore of the same snapshot.
sync "$helix_data/server/db/etcd" 2>/dev/null || :
