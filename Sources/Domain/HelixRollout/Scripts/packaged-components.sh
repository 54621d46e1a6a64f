# Records the packaged components of k3s before a server's upgrade, or waits until they are available again; see
# docs/design/rollouts.md#packaged-components. It runs on that server with `set -eu`, and exits with:
#
#     1  A component is not available.
#     3  The API does not respond.

# `record` or `check`.
action=${action?}
program=$(cat packaged-components.awk)

. data-dir.sh
. kubectl.sh
. service-files.sh
. workload-rollout.sh

# The file exists until the check has passed, so that a later run repeats it.
baseline=/var/lib/helix-infra/k3s-components
# The seconds for which k3s may take to apply its manifests, and the API to respond.
apply_timeout=120 api_timeout=60
# The seconds for the whole check. The longest back-off of an image pull or a container is five minutes.
check_timeout=360

uptime() { read -r up _ </proc/uptime; echo "${up%%.*}"; }

# `get TYPES ROW [FLAG…]` prints a jsonpath for each object in kube-system.
get() (
  types=$1 row=$2
  shift 2
  helix_kubectl_within 20 -n kube-system get "$types" "$@" -o jsonpath="{range .items[*]}$row"'{"\n"}{end}' 2>/dev/null
)

# Prints `manifest|COMPONENT|ADDON|CHECKSUM` for each enabled component. The checksum is `stale` until the running k3s
# has rewritten the file, which may be after it reports readiness (k3s pkg/server/server.go, `stageFiles`).
#
# k3s deletes the file of a disabled component, and ignores one with a .skip file (pkg/deploy/controller.go).
read_manifests() {
  for entry in coredns:coredns local-path-provisioner:local-storage \
    metrics-server:metrics-server/metrics-server-deployment traefik:traefik
  do
    file=$helix_data/server/manifests/${entry#*:}.yaml
    if [ -e "$file.skip" ] || ! modified=$(stat -c %Y "$file" 2>/dev/null); then continue; fi
    checksum=stale
    [ "$modified" -lt "$k3s_start" ] || checksum=$(sha256sum <"$file" | cut -c1-64)
    echo "manifest|${entry%:*}|${entry##*[:/]}|$checksum"
  done
}

# Succeeds if a Job could not download its chart from a server that is not upgraded yet. Each server has only the charts
# of its own versions, and the URL reaches any of them (k3s manifests/traefik.yaml and pkg/static).
lacks_chart() {
  [ "$(get nodes '{.status.nodeInfo.kubeletVersion}' -l node-role.kubernetes.io/control-plane=true |
    sort -u | wc -l)" -gt 1 ] || return 1
  for job in helm-install-traefik-crd helm-install-traefik; do
    for previous in false true; do
      # A suspended Job has no pod, for which kubectl would wait.
      helix_kubectl_within 20 -n kube-system logs "job/$job" --tail=20 "--previous=$previous" \
        --pod-running-timeout=1s 2>/dev/null || :
    done
  done | grep -q '/static/charts/.*404 Not Found'
}

# Succeeds if the workload has an available replica, and has begun any update that its controller performs.
is_partly_rolled_out() {
  helix_is_observed && [ "${available:-0}" -gt 0 ] && { [ "${updated:-0}" -gt 0 ] || [ "$expected" = 0 ]; }
}

# Prints `workload|NAME|STATE|DESIRED|UPDATED|TOTAL|AVAILABLE|REJECTION`. A HelmChartConfig can make Traefik a DaemonSet.
#
# Both kinds are rolled out only if all desired replicas are available. The Available condition is useless here: with
# one replica and `maxUnavailable: 1` it is true without any pod (k3s manifests/coredns.yaml).
read_workloads() {
  workloads=$(get deployments,daemonsets \
    "$helix_workload_row"'|{.status.conditions[?(@.type=="ReplicaFailure")].message}') || return 1
  printf '%s\n' "$workloads" | grep -E '^(Deployment|DaemonSet)/' | while read -r row; do
    helix_read_workload "$row"
    if helix_is_rolled_out; then state=complete; elif is_partly_rolled_out; then state=degraded; else state=behind; fi
    printf '%s\n' \
      "workload|${helix_object##*/}|$state|${wanted:-0}|${updated:-0}|${all:-0}|${available:-0}|$helix_appended"
  done
}

# Prints the rows that the program reads. Each object is read before those that its controller writes, so that an old,
# available Deployment is never combined with a manifest that was applied later.
read_components() {
  manifests=$(read_manifests)
  [ -n "$manifests" ] || return 0
  printf '%s\n' "$manifests"
  get addons.k3s.cattle.io 'addon|{.metadata.name}|{.spec.checksum}' || :
  case $manifests in *'|traefik|'*)
    # The type may not exist with `disable-helm-controller`.
    get helmcharts.helm.cattle.io 'chart|{.metadata.name}|{.metadata.generation}' || :
    installers=$(get jobs 'job|{.metadata.name}|{.metadata.uid}|{.status.succeeded}') || return 1
    printf '%s\n' "$installers"
    # Helm stores each revision of a release in a Secret (helm pkg/storage/driver/secrets.go).
    get secrets 'release|{.metadata.labels.name}|{.metadata.labels.version}|{.metadata.labels.status}' \
      -l 'owner=helm,name in (traefik,traefik-crd),status!=superseded' || return 1
    if printf '%s\n' "$installers" | grep -qE '^job[|]helm-install-traefik(-crd)?[|].*[|]$' && lacks_chart; then
      echo lacks-chart
    fi ;;
  esac
  read_workloads
}

read_pods() {
  row='pod|{.metadata.name}|{.spec.nodeName}|{.status.phase}|{.status.conditions[?(@.type=="Ready")].status}'
  row=$row'|{.metadata.deletionTimestamp}|{.status.conditions[?(@.type=="Ready")].message}'
  row=$row'|{.status.message} {.status.conditions[?(@.type=="PodScheduled")].message}'
  for list in initContainerStatuses containerStatuses; do
    row="$row {.status.${list}[*].state.*.reason} {.status.${list}[*].state.waiting.message}"
  done
  get pods "$row" || :
}

# evaluate ROWS…
evaluate() { { [ ! -e "$baseline" ] || cat "$baseline"; printf '%s\n' "$@"; } | awk -v action="$action" "$program"; }

# An unreadable API does not prevent the upgrade, which may be the repair of this server.
record() {
  k3s_start=0 attempts=0
  until rows=$(read_components); do
    attempts=$((attempts + 1))
    if [ "$attempts" -ge 3 ]; then
      echo 'helix-note warning: cannot read the packaged components, so all of them must be available after the upgrade'
      rows=$(read_manifests; echo unreadable)
      break
    fi
    sleep 2
  done
  rows=$(evaluate "$rows")
  [ -n "$rows" ] || return 0
  printf '%s\n' "$rows" >"$baseline.new"
  sync "$baseline.new" 2>/dev/null || :
  mv -f "$baseline.new" "$baseline"
  sync "${baseline%/*}" 2>/dev/null || :
}

# Two polls in a row must pass, because a container without a readiness probe is ready until it crashes.
check() {
  [ -e "$baseline" ] || return 0
  k3s_start=$(helix_start_time "$(helix_k3s_service server).service")
  k3s_start=$(date -u -d "${k3s_start:-@0}" +%s 2>/dev/null) || k3s_start=0
  begin=$(uptime) passes=0 reported=
  responded=$begin
  while :; do
    now=$(uptime) status=3 problems='cannot read the packaged components from the API'
    if rows=$(read_components); then
      responded=$now status=0
      problems=$(evaluate "$rows") || status=$?
    fi
    # The previous components still work if k3s cannot apply a manifest, or if another server has applied its own since.
    if [ "$status" = 0 ] || { [ "$status" = 4 ] && [ "$((now - begin))" -ge "$apply_timeout" ]; }; then
      passes=$((passes + 1))
      [ "$passes" -lt 2 ] || break
    elif [ "$status" = 3 ] && [ "$((now - responded))" -ge "$api_timeout" ]; then
      printf '%s\n' "$problems"
      exit 3
    elif [ "$status" != 3 ] && [ "$((now - begin))" -ge "$check_timeout" ]; then
      evaluate "$rows" "$(read_pods)" || :
      exit 1
    else
      passes=0
      [ "$problems" = "$reported" ] || printf '%s\n' "$problems" | sed -n '1s/^/waiting: /p'
      reported=$problems
    fi
    sleep 2
  done
  [ -z "$problems" ] || printf '%s\n' "$problems" | sed 's/^/helix-note warning: /'
  # A restart that has not finished may still change the components.
  [ -s /var/lib/helix-infra/k3s-trial ] || rm -f "$baseline"
}

if [ "$action" = record ]; then record; else check; fi
