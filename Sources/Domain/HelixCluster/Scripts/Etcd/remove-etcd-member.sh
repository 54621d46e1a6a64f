# Removes the etcd member of a node that has left the cluster. It refuses a learner and a member that responds.
#
# k3s names a member after its node, followed by eight digits (pkg/etcd/etcd.go, `setName`). etcd's count of its
# connected peers shows whether a member responds. The local member is not in that count, and may have another
# node's name: it keeps its name when its server is renamed.

node=${node?}
# The node's name as a basic regular expression.
node_pattern=${node_pattern?}

. etcd-members.sh
. etcd-connections.sh

list() { helix_members || { printf '%s\n' 'cannot list the etcd members' 'helix-cause: k3s-log' >&2; exit 1; }; }
named() { printf '%s\n' "$members" | grep "^[0-9]* $node_pattern-[0-9a-f]\{8\} "; }
list
peers=$(helix_http 127.0.0.1 2381 /metrics) || { echo 'cannot read the etcd peer metrics' >&2; exit 1; }
if named | grep -q ' true$'; then echo 'the etcd member is a learner, which k3s removes automatically' >&2; exit 1; fi
for member in $(named | cut -d ' ' -f 1); do
  if [ "$member" = "$own" ] || helix_peer_is_connected "$member" "$peers"; then
    echo 'the etcd member is still active: k3s is running on its host' >&2
    exit 1
  fi
  # A request fails during a leader election. One that times out can still take effect, so the list decides.
  for _ in 1 2 3; do
    if helix_etcd_api cluster/member/remove "{\"ID\":\"$member\"}" >/dev/null; then break; fi
    sleep 3
  done
done
list
if named >/dev/null; then
  printf '%s\n' "$node is still an etcd member" 'helix-cause: k3s-log' >&2
  exit 1
fi
