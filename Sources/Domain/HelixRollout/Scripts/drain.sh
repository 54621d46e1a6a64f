# A shell function that drains a node.

. disruption-budgets.sh

# `helix_drain NODE SECONDS FLAG…` makes up to three attempts within one time limit; 0 means no limit.
#
# kubectl exits at the first API error, such as "etcdserver: leader changed" (kubectl pkg/drain/drain.go, `evictPods`
# and `waitForDelete`). A rollout causes such errors, because it restarts servers. Permanent errors have the same exit
# status, so they are retried too. `helix_kubectl` would hold back the errors about pods that block the drain.
helix_drain() (
  node=$1 seconds=$2
  shift 2
  deadline=$(($(date +%s) + seconds))
  attempts=1
  until NO_PROXY='*' /usr/local/bin/k3s kubectl drain "$node" --timeout="${seconds}s" "$@"; do
    [ "$attempts" -lt 3 ] || exit 1
    if [ "$seconds" -gt 0 ]; then
      seconds=$((deadline - $(date +%s) - 5))
      [ "$seconds" -gt 0 ] || exit 1
    fi
    echo "retrying the drain of $node"
    sleep 5
    attempts=$((attempts + 1))
  done
)
