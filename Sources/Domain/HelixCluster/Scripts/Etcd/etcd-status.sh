# The name that is printed for a member that has none yet.
helix_unnamed_member=${helix_unnamed_member?}
# A regular expression for the metrics that `EtcdMetrics` reads.
helix_metric_pattern=${helix_metric_pattern?}

. etcd-api.sh

# `helix_etcd` prints what `EtcdStatus` and `EtcdMetrics` read about a server's own etcd. It also keeps the metrics in
# `helix_etcd_report`.
#
# etcd's listener on the loopback interface needs no certificate. `/health` there is a quorum read, so it covers
# more than the one process; `/metrics` also responds where that fails. The list of members is a quorum read too, so
# it is never stale. k3s's `/db/info` has the same list, but with `bind-address` it may need the token (k3s
# pkg/server/auth/auth.go, `IsLocalOrHasRole`). A member that was removed from etcd while it ran leaves a tombstone,
# and rejoins automatically.
helix_etcd() {
  [ -d "$helix_data/server/db/etcd/member" ] || { echo etcd absent; return; }
  helix_etcd_report=$({
    helix_http 127.0.0.1 2381 /health || :
    printf '\nhelix-next\n'
    helix_http 127.0.0.1 2381 /metrics || exit 0
    printf '\nhelix-next\n'
    helix_etcd_api cluster/member/list '{"linearizable":true}' 3
  } | awk -v unnamed="$helix_unnamed_member" -v metrics="$helix_metric_pattern" '
    $0 == "helix-next" { part++; next }
    !part && /"health": *"true"/ { healthy = 1 }
    part == 1 && $0 ~ metrics { print; if ($2 == 1 && sub(/^etcd_server_is_/, "")) print $1 }
    part == 2 { gsub(/[ \t\r]/, ""); json = json $0 }
    END {
      count = split(json, member, "[{]")
      for (i = 1; i <= count; i++) if (($0 = member[i]) ~ /"ID":/)
        print "member", (match($0, /"name":"[^"]+/) ? substr($0, RSTART + 8, RLENGTH - 8) : unnamed),
          (/"isLearner":true/ ? "learner" : "voter")
      print "etcd", (healthy ? "healthy" : "unhealthy")
    }')
  printf '%s\n' "$helix_etcd_report"
  case $helix_etcd_report in *unhealthy)
    ! helix_etcd_api maintenance/alarm '{"action":"GET"}' 3 | grep -q CORRUPT || echo corrupt ;;
  esac
  helix_name=
  read -r helix_name 2>/dev/null <"$helix_data/server/db/etcd/name" || :
  [ -e "$helix_data/server/db/etcd/tombstone" ] || printf 'self %s\n' "$helix_name"
}
