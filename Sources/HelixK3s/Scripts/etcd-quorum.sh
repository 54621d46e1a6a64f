# Decides on a server whether its etcd member may stop. It requires etcd-members.sh.

. etcd-leadership.sh

# `helix_quorum_allows_stop` applies the rule of `QuorumTracker`, and prints the reason if it fails: the other voting
# members that are connected must be a majority of all. One or two servers can never spare a member, so there all
# others must be connected. It returns 2 if it cannot read their state.
#
# etcd reports a peer as inactive within seconds after its stream breaks (etcd server/etcdserver/api/rafthttp,
# `peerStatus`). The health endpoints of other members listen only on their loopback interfaces.
# shellcheck disable=SC2154  # helix_members sets members and own.
helix_quorum_allows_stop() (
  if ! helix_members || ! metrics=$(helix_http 127.0.0.1 2381 /metrics); then
    echo 'cannot read the state of the other etcd members'
    exit 2
  fi
  voters=0 connected=0
  for member in $(printf '%s\n' "$members" | sed '/ true$/d; s/ .*//'); do
    voters=$((voters + 1))
    if [ "$member" != "$own" ] &&
      printf '%s\n' "$metrics" | grep -q "^etcd_network_active_peers{.*Remote=\"$(printf %x "$member")\".*} [1-9]"
    then connected=$((connected + 1)); fi
  done
  if [ "$voters" -le 2 ]; then needed=$((voters - 1)); else needed=$((voters / 2 + 1)); fi
  [ "$connected" -lt "$needed" ] || exit 0
  echo "etcd has $voters voting members; $connected of the others are connected, and a restart needs $needed"
  exit 1
)

# `helix_prepare_member_stop` transfers the leadership if quorum allows a stop, or prints the reason and fails.
#
# A transfer can take seconds, so the last check follows it.
helix_prepare_member_stop() { helix_quorum_allows_stop && helix_transfer_leadership && helix_quorum_allows_stop; }

# `helix_etcd_cluster_version` prints the version of etcd's data, such as 3.5, and fails if etcd does not respond.
helix_etcd_cluster_version() {
  helix_http 127.0.0.1 2381 /metrics 2>/dev/null |
    sed -n 's/^etcd_cluster_version{cluster_version="\(.*\)"} 1$/\1/p' | grep .
}
