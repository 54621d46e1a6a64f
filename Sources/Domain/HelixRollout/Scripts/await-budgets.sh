# Waits until every pod of a cordoned node can be evicted, and evicts none. The arguments are flags of `kubectl drain`.
#
# A server-side dry run asks the eviction API, and repeats a request that a budget rejects until the timeout (kubectl
# pkg/drain/drain.go, `evictPods`).

node=${node?}
seconds=${seconds?}
# The exit status if a budget still blocks an eviction.
deferred=${deferred?}
set -- "$@"

. drain.sh

# shellcheck disable=SC2031  # helix_drain changes only its own copies.
if output=$(helix_without_debug helix_drain "$node" "$seconds" --dry-run=server "$@" 2>&1); then exit 0; fi
printf '%s\n' "$output" | awk '!/^evicting pod/ && !seen[$0]++' >&2
# The API rejects a pod with two budgets at once (kubernetes pkg/registry/core/pod/storage/eviction.go).
case $output in
*'global timeout reached'* | *'more than one PodDisruptionBudget'*) ;;
*) exit 1 ;;
esac
helix_report_blocking_budgets
exit "$deferred"
