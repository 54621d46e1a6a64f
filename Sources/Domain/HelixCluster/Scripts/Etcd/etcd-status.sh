# The name that is printed for a member that has none yet.
helix_unnamed_member=${helix_unnamed_member?}

. etcd-api.sh
. local-server.sh

# `helix_etcd` prints what `EtcdStatus` reads about a server's own etcd.
#
# etcd's listener on the loopback interface needs no certificate. `/health` there is a quorum read, so it covers
# more than the one process; `/metrics` also responds where that fails. The list of members is k3s's `/db/info`,
# which needs no credentials there (k3s pkg/etcd/etcd.go, `handler`; pull request 10001). Where etcd does not
# respond, older versions list only the server, without an ID. A member that was removed from etcd while it ran
# leaves a tombstone, and rejoins by itself.
helix_etcd() {
  [ -d "$helix_data/server/db/etcd/member" ] || { echo etcd absent; return; }
  if helix_http 127.0.0.1 2381 /health | grep -q '"health": *"true"'; then echo etcd healthy
  else
    echo etcd unhealthy
    ! helix_etcd_api maintenance/alarm '{"action":"GET"}' 3 | grep -q CORRUPT || echo corrupt
  fi
  helix_http 127.0.0.1 2381 /metrics | awk '$2 == 1 && /^etcd_server_is_(leader|learner) / {
    print /leader/ ? "leader" : "learner" }'
  [ -e "$helix_data/server/db/etcd/tombstone" ] ||
    printf 'self %s\n' "$(cat "$helix_data/server/db/etcd/name" 2>/dev/null)"
  helix_request 4 "$(helix_local_server)/db/info" | helix_fields ID name isLearner |
    awk -v unnamed="$helix_unnamed_member" \
      '{ print "member", ($2 == "-" ? unnamed : $2), ($3 == "true" ? "learner" : "voter") }'
}
