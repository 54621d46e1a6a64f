# Finds the nodes whose upgrade Job has completed without restarting k3s.
#
# If a pod fails between copying the binary and signaling k3s, the next pod finds equal binaries and succeeds
# (k3s-io/k3s-upgrade scripts/upgrade.sh, `replace_binary`). The controller then labels the node as done.

. api-time.sh
. kubectl.sh

# `helix_outlives_job PLAN TAG NODE` succeeds if the kubelet has renewed its lease well after the Job completed.
#
# A Job can also complete while k3s is restarting, but no kubelet renews the lease then. If the Job has expired, the
# renewal must be recent.
helix_outlives_job() (
  jobs=$(helix_kubectl -n system-upgrade get jobs \
    -l "upgrade.cattle.io/plan=$1,upgrade.cattle.io/version=$2,upgrade.cattle.io/node=$3" \
    -o jsonpath='{range .items[*]}at {.status.completionTime}{"\n"}{end}') || exit 1
  if [ -z "$jobs" ]; then
    since=$(($(date +%s) - 15))
  else
    ! printf '%s\n' "$jobs" | grep -qx 'at ' || exit 1
    completed=$(helix_api_time "$(printf '%s\n' "$jobs" | cut -c 4- | sort | tail -n 1)") || exit 1
    since=$((completed + 30))
  fi
  renewed=$(helix_kubectl -n kube-node-lease get lease "$3" -o jsonpath='{.spec.renewTime}') &&
    [ -n "$renewed" ] && [ "$(helix_api_time "$renewed")" -ge "$since" ]
)

# `helix_unrestarted_nodes PLAN NODE` prints the UpgradePlan and the name of each such node, separated by a tab. An empty
# argument selects all.
helix_unrestarted_nodes() (
  helix_kubectl -n system-upgrade get plans.upgrade.cattle.io \
    -o jsonpath='{range .items[*]}{.metadata.name} {.status.latestHash} {.status.latestVersion}{"\n"}{end}' |
    while read -r plan hash tag; do
      case $tag in v*-k3s*) [ "$plan" = "${1:-$plan}" ] || continue ;; *) continue ;; esac
      helix_kubectl get nodes -l "plan.upgrade.cattle.io/$plan=$hash" \
        -o jsonpath='{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion}{"\n"}{end}' | tr + - |
        while read -r node version; do
          if [ "$node" != "${2:-$node}" ] || [ "$version" = "$tag" ]; then continue; fi
          if helix_outlives_job "$plan" "$tag" "$node"; then printf '%s\t%s\n' "$plan" "$node"; fi
        done
    done
)
