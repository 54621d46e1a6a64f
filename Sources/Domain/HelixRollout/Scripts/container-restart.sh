# Restarts the containers of a node that are older than the last restore; see docs/design/rollouts.md#containers-after-a-restore.
#
# The interface is `helix_restart_containers`, at the end.

helix_container_list=$(cat container-list.awk)
helix_container_selection=$(cat container-selection.awk)

. atomic-write.sh
. data-dir.sh
. kubectl.sh
. restore-record.sh

# k3s configures crictl for its runtime, also with `docker` or `container-runtime-endpoint` (k3s pkg/agent/run_linux.go,
# `setupCriCtlConfig`). The timeout is in addition to that of a stop or a hook.
helix_crictl() { helix_without_debug /usr/local/bin/k3s crictl --timeout 30s "$@" </dev/null; }

# `helix_read_containers NODE` prints the `container`, `spec` and `status` lines of container-selection.awk.
# shellcheck disable=SC2016  # The variables are those of the template.
helix_read_containers() (
  spec='{{.name}} {{or .restartPolicy $policy}}'
  spec=$spec'{{with .lifecycle}}{{with .preStop}}{{with .exec}}{{range .command}} x{{printf "%x" .}}{{end}}{{end}}{{end}}{{end}}{{"\n"}}'
  status='status {{$uid}} {{.name}} {{.ready}} {{or .containerID "-"}}{{"\n"}}'
  # The runtime knows a static pod by the hash in this annotation of its mirror pod.
  pod='{{$uid := .metadata.uid}}{{with .metadata.annotations}}{{with index . "kubernetes.io/config.mirror"}}{{$uid = .}}{{end}}{{end}}'
  pod=$pod'{{$group := "other"}}{{if .spec.hostNetwork}}{{$group = "host"}}{{end}}'
  pod=$pod'{{range .spec.volumes}}{{if or .persistentVolumeClaim .ephemeral}}{{$group = "stateful"}}{{end}}{{end}}'
  pod=$pod'{{$policy := .spec.restartPolicy}}'
  pod=$pod'{{if or .metadata.deletionTimestamp (eq .status.phase "Failed") (ne $policy "Always")}}{{$group = "none"}}{{end}}'
  pod=$pod'{{range .spec.containers}}spec {{$uid}} {{$group}} main '$spec'{{end}}{{$policy = "Never"}}'
  pod=$pod'{{range .spec.initContainers}}spec {{$uid}} {{$group}} sidecar '$spec'{{end}}'
  pod=$pod'{{range .status.containerStatuses}}'$status'{{end}}{{range .status.initContainerStatuses}}'$status'{{end}}'
  containers=$(helix_crictl ps --all --output json) || exit
  printf '%s\n' "$containers" | awk "$helix_container_list" || exit
  helix_kubectl_within 20 --kubeconfig "$helix_data/agent/kubelet.kubeconfig" get pods --all-namespaces \
    --field-selector "spec.nodeName=$1" -o go-template="{{range .items}}$pod{{end}}"
)

# Prints the cgroups, which contain container IDs, of the processes that serve a FUSE file system.
helix_fuse_cgroups() {
  timeout 60 ls -l /proc/self/fd /proc/[0-9]*/fd 2>/dev/null |
    awk '/^\/.*\/fd:$/ { sub(/fd:$/, "cgroup"); file = $0 }
      / -> \/dev\/fuse$/ { while ((getline line <file) > 0) print "fuse", line }'
}

# `helix_stop_container ID GRACE WORD…` runs a preStop command and stops the container with its own stop signal.
#
# As in the kubelet, the hook counts against the grace period, its failure is ignored, and at least two seconds remain
# (kubernetes pkg/kubelet/kuberuntime/kuberuntime_container.go, `killContainer`).
helix_stop_container() (
  id=$1 grace=$2
  shift 2
  if [ "$#" -gt 0 ] && [ "$grace" -gt 0 ]; then
    for word; do
      # The dot preserves trailing newlines.
      word=$(printf '%b.' "${word#x}")
      shift
      set -- "$@" "${word%.}"
    done
    begun=$(date +%s)
    # Without `--`, k3s would read a `-d` of the hook as its data directory (k3s cmd/k3s/main.go, `findDataDir`).
    helix_crictl exec --sync --timeout "$grace" -- "$id" "$@" >/dev/null 2>&1 || :
    grace=$((grace - ($(date +%s) - begun)))
  fi
  helix_crictl stop --timeout $((grace > 2 ? grace : 2)) "$id" >/dev/null
)

# `helix_select_containers QUERY GROUP [CURRENT]` runs container-selection.awk on `helix_before`.
helix_select_containers() {
  printf '%s\n' "$helix_before" current "${3-}" |
    awk -v query="$1" -v group="$2" -v restored="$helix_restored" "$helix_container_selection"
}

# `helix_await_containers NODE QUERY GROUP POLLS` waits until a query selects nothing, or prints its result and fails.
helix_await_containers() (
  polls=0
  while :; do
    left="cannot read the containers and pods of $1"
    if current=$(helix_read_containers "$1" 2>/dev/null); then
      left=$(helix_select_containers "$2" "$3" "$current") || exit
    fi
    [ -n "$left" ] || exit 0
    polls=$((polls + 1))
    [ "$polls" -lt "$4" ] || { printf '%s\n' "$left"; exit 1; }
    sleep 2
  done
)

# `helix_restart_group NODE GROUP DESCRIPTION` stops the containers of a group in parallel, then their sidecars, and
# waits two minutes until they are ready. It continues if they are not: they may depend on a node that is restarted later.
helix_restart_group() (
  [ -n "$(helix_select_containers main "$2"; helix_select_containers sidecar "$2")" ] || exit 0
  echo "restarting the containers of $3 on $1"
  set -f
  for type in main sidecar; do
    # The result is verified at the end, because a stop also fails if the kubelet has just removed the container.
    helix_select_containers "$type" "$2" | {
      # shellcheck disable=SC2086  # Each field is an argument.
      while read -r fields; do helix_stop_container $fields & done
      wait
    }
  done
  helix_await_containers "$1" unready "$2" 60 || :
)

# `helix_restart_containers NODE` restarts the containers, unless this node has done so since the last restore.
#
# Call it when k3s is running. It prints its progress, and may take as long as the pods' grace periods. It returns:
#
#     0  The containers were replaced, or no restart was pending.
#     1  A container was not stopped or not replaced. The restart remains pending.
#     2  The runtime or the API does not respond, and nothing was stopped. The restart remains pending.
helix_restart_containers() (
  helix_restored=$(helix_pending_restore) || exit 1
  [ -n "$helix_restored" ] || exit 0
  attempts=0
  until helix_before=$(helix_read_containers "$1" 2>&1); do
    attempts=$((attempts + 1))
    if [ "$attempts" -ge 30 ]; then
      echo "cannot read the containers and pods of $1: $(printf '%s\n' "$helix_before" | tail -n 1)"
      exit 2
    fi
    sleep 2
  done
  helix_before=$(printf '%s\n' "$helix_before"; helix_fuse_cgroups)
  helix_select_containers kept '' || exit 1
  # Network and storage plugins are running again before a database is stopped.
  helix_restart_group "$1" host 'pods on the host network'
  helix_restart_group "$1" other 'pods without volume claims'
  helix_restart_group "$1" stateful 'pods with volume claims'
  # The longest back-off of a container is five minutes.
  helix_await_containers "$1" unreplaced '' 150 || exit 1
  helix_write_atomically "$helix_restore_record.done" "$helix_restored" || exit 1
)
