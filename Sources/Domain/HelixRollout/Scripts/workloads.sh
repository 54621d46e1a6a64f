# Compares the conditions and pods of a node with a baseline from before a change; see docs/design/rollouts.md#workload-health.
#
# It reads with the kubelet's credentials, which servers have too. Those may
# list only the pods with the node's `spec.nodeName`, and no events (kubernetes
# plugin/pkg/auth/authorizer/node/node_authorizer.go).
# shellcheck disable=SC2034  # Callers read the delay and the timeouts.

helix_baseline_program=$(cat workload-baseline.awk)
helix_comparison_program=$(cat workload-comparison.awk)

. data-dir.sh
. kubectl.sh
. uptime.sh

# The seconds that a started kubelet may need to report pressure. It evaluates its thresholds and updates its node
# every 10 s each, and the first evaluation often has no statistics yet (kubernetes pkg/kubelet/eviction,
# `synchronize`).
helix_pressure_delay=30
# The seconds for pods to become ready again. A new kubelet may restart their containers, and the longest back-off of
# a container is five minutes.
helix_pod_timeout=330
# The seconds for which a node may be NotReady, as while its network plugin restarts. The rollback must finish before
# its pods are deleted, which by default happens after 300 s (kubernetes plugin/pkg/admission/defaulttolerationseconds).
helix_ready_timeout=180
# How often the node is read, two seconds apart, before a change proceeds without a baseline.
helix_baseline_attempts=3

# `helix_read_workloads NODE` prints these lines, and fails unless the API responds:
#
#     condition|TYPE|STATUS
#     pod|UID|NAMESPACE/NAME|PHASE|READY|DELETION TIME|TIMES AT WHICH CONTAINERS LAST EXITED|REASON|MESSAGE
#     flannel
#
# The last line is present if the running k3s provides the network. Agents get that setting from a server, but only
# flannel uses this directory (k3s pkg/executor/embed/embed.go, `CNIConfDir`; pkg/agent/templates/templates.go).
helix_read_workloads() (
  get() { helix_kubectl_within 15 --kubeconfig "$helix_data/agent/kubelet.kubeconfig" get "$@" 2>/dev/null; }
  conditions=$(get node "$1" -o jsonpath='{range .status.conditions[*]}condition|{.type}|{.status}{"\n"}{end}') &&
    printf '%s\n' "$conditions" | grep -qxE 'condition[|]Ready[|](True|False|Unknown)' || exit 1
  pod='pod|{.metadata.uid}|{.metadata.namespace}/{.metadata.name}|{.status.phase}'
  pod=$pod'|{.status.conditions[?(@.type=="Ready")].status}|{.metadata.deletionTimestamp}'
  pod=$pod'|{.status.containerStatuses[*].lastState.terminated.finishedAt}'
  pod=$pod' {.status.initContainerStatuses[*].lastState.terminated.finishedAt}|{.status.reason}|{.status.message}{"\n"}'
  pods=$(get pods --all-namespaces --field-selector "spec.nodeName=$1" -o jsonpath="{range .items[*]}$pod{end}") ||
    exit 1
  printf '%s\n' "$conditions" "$pods"
  ! grep -qs 'conf_dir.*/agent/etc/cni/net.d' "$helix_data/agent/etc/containerd/config.toml" || echo flannel
)

# `helix_save_baseline NODE FILE` records the workloads. A FILE that exists is from before an earlier change that was
# never verified, and what that change broke does not become part of the baseline.
#
# If the node cannot be read, there is no new baseline: a change that repairs a node must not need one.
helix_save_baseline() (
  now=$(date +%s) attempts=0
  until current=$(helix_read_workloads "$1") && ! printf '%s\n' "$current" | grep -qxF 'condition|Ready|Unknown'; do
    attempts=$((attempts + 1))
    if [ "$attempts" -ge "$helix_baseline_attempts" ]; then
      echo "cannot read the pods of $1 before the change, so they are not checked afterwards" >&2
      [ -e "$2" ] || exit 0
      current=
      break
    fi
    sleep 2
  done
  # The kubelet regards a container as crash-looping until it has run for ten minutes.
  { cat "$2" 2>/dev/null || :; printf '%s\n' "$current"; } |
    LC_ALL=C awk -v now="$now" -v recently="$(date -u -d "@$((now - 600))" +%Y-%m-%dT%H:%M:%SZ)" \
      "$helix_baseline_program" >"$2.new" || exit 1
  sync "$2.new" 2>/dev/null || :
  mv -f "$2.new" "$2" || exit 1
  sync "${2%/*}" 2>/dev/null || :
)

# `helix_baseline_time FILE` prints when a baseline was saved, in seconds since 1970.
helix_baseline_time() { sed -n 's/^saved|//p' "$1"; }

# `helix_compare_workloads NODE UNIT FILE SCOPE` prints what is worse than in the baseline. SCOPE is `all` or
# `rollback`, which ignores pods. It returns:
#
#     0  Nothing is worse, or there is no baseline.
#     1  The node is under new pressure, or its kubelet has evicted a pod.
#     2  Something is worse but may recover.
#     3  The node cannot be read.
#     5  The node is no longer Ready, but may recover.
#
# A DaemonSet or StatefulSet deletes an evicted pod at once, so the kubelet's log is read too. Older kubelets log a
# rejection only if its cause is pressure.
helix_compare_workloads() (
  [ -e "$3" ] || exit 0
  current=$(helix_read_workloads "$1") || { echo "cannot read the node $1 and its pods from the API"; exit 3; }
  {
    cat "$3"
    printf '%s\n' "$current"
    journalctl -u "$2" --since "@$(helix_baseline_time "$3")" -o cat --no-pager 2>/dev/null |
      grep -E '] "(Eviction manager: pod is evicted successfully|Failed to admit pod to node|Pod admission denied)"' |
      sed 's/^/log|/'
  } | LC_ALL=C awk -v node="$1" -v scope="$4" "$helix_comparison_program"
)
