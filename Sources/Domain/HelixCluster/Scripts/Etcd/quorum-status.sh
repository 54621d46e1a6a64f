# Prints what `EtcdStatus` reads. It finishes within the 45 s that a quorum check has, whichever command hangs.

# The JSONPath of a node's EtcdIsVoter condition, which prints `STATUS:REASON`.
helix_voter_cell=${helix_voter_cell?}

. etcd-status.sh
. api-readiness.sh

helix_node=$helix_voter_cell' {.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}'
helix_etcd
if [ -x /usr/local/bin/k3s ] && systemctl is-active --quiet k3s.service; then
  helix_api_readiness true && echo ready
  helix_nodes=$(helix_kubectl_within 10 get nodes \
    -o jsonpath="{range .items[*]}$helix_node{end}" 2>/dev/null) && {
    echo voters
    printf '%s\n' "$helix_nodes" | awk '
      $1 !~ /^[A-Z]/ || $1 ~ /:(MemberIsLearner|NotAMember)$/ { next }
      { print "voter", $2, $1 ~ /^True/ ? $3 : "Unhealthy" }'
  }
fi
echo whole
