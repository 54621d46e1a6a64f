# Decides on a server whether its etcd member may stop.

. etcd-members.sh
. http.sh
. etcd-leadership.sh
. etcd-connections.sh

# `helix_member_is_stalled ID` succeeds if a member accepts a connection but does not answer a linearizable read.
#
# A member with a hung disk stays connected, but the loop that waits for the disk also serves such reads (etcd
# server/etcdserver/raft.go, `start`). Other hosts can use only gRPC (k3s pkg/etcd/etcd.go, `listenClientHTTPURLs`), which
# `helix_request` cannot send. Any other failure, such as that of a host without curl, is no evidence.
helix_member_is_stalled() (
  url=$(helix_member_url "$1" clientURLs)
  [ -n "$url" ] || exit 1
  tls=$helix_data/server/tls/etcd status=0
  # The body is a gRPC frame with a RangeRequest for the key `x`.
  handshake=$(printf '\000\000\000\000\003\012\001x' |
    curl -gs --http2 --noproxy '*' -m 5 --cacert "$tls/server-ca.crt" --cert "$tls/client.crt" --key "$tls/client.key" \
      -H 'Content-Type: application/grpc' --data-binary @- -o /dev/null -w '%{time_appconnect}' \
      "$url/etcdserverpb.KV/Range" 2>/dev/null) || status=$?
  # Status 28 is a timeout.
  case $status:$handshake in 28:*[1-9]*) ;; *) exit 1 ;; esac
)

# `helix_quorum_allows_stop` applies the rule of `QuorumTracker`, and prints the reason if it fails: the other voting
# members that are connected must be a majority of all. One or two servers can never spare a member, so there all
# others must be connected. It returns 2 if it cannot read their state.
#
# A stalled member does not count as connected.
# shellcheck disable=SC2154  # helix_members sets members and own.
helix_quorum_allows_stop() (
  if ! helix_members || ! metrics=$(helix_http 127.0.0.1 2381 /metrics); then
    echo 'cannot read the state of the other etcd members'
    # curl exits with 58 or 77 if it cannot read a certificate, as under an AppArmor profile.
    tls=$helix_data/server/tls/etcd status=0
    message=$(curl -sS --noproxy '*' -m 2 -o /dev/null --cacert "$tls/server-ca.crt" --cert "$tls/client.crt" \
      --key "$tls/client.key" https://127.0.0.1:2379/version 2>&1) || status=$?
    case $status in 58 | 77) printf '%s\n' "$message" ;; esac
    exit 2
  fi
  voters=0 connected=0 stalled=''
  for member in $(printf '%s\n' "$members" | sed '/ true$/d; s/ .*//'); do
    voters=$((voters + 1))
    if [ "$member" != "$own" ] && helix_peer_is_connected "$member" "$metrics"; then
      if helix_member_is_stalled "$member"; then
        stalled="$stalled $(printf '%s\n' "$members" | grep "^$member " | cut -d ' ' -f 2)"
      else connected=$((connected + 1)); fi
    fi
  done
  if [ "$voters" -le 2 ]; then needed=$((voters - 1)); else needed=$((voters / 2 + 1)); fi
  [ "$connected" -lt "$needed" ] || exit 0
  echo "etcd has $voters voting members; $connected of the others are connected, and a restart needs $needed"
  [ -z "$stalled" ] || echo "members that do not answer reads, as with a hung disk:$stalled"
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
