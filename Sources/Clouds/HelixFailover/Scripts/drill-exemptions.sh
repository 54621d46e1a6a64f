# Replaces the exemptions of the drill firewall with the addresses of this node's pods that need outside access.
# If the pods cannot be listed, none is exempt. Prints only errors.

node=${node?}
# The kubelet's kubeconfig, which may list the pods of its node (kubernetes plugin/pkg/auth/authorizer/node).
kubeconfig=${kubeconfig?}
# Velero's namespace; empty unless Velero restores the volumes.
velero=${velero?}
# The file in which drill-firewall.sh has recorded its start.
started=${started?}

set -eu
. kubectl.sh
[ -s "$kubeconfig" ] || exit 0
since=$(cat "$started")
get() { helix_kubectl_within 20 --kubeconfig "$kubeconfig" get --all-namespaces "$@"; }
owner='.metadata.ownerReferences[0]'

# `pods` prints `NAMESPACE|OWNER-KIND|OWNER-UID|APP|ADDRESSES|IMAGES` for each pod that still holds its addresses.
#
# Addresses are reused, but remain in the status of a pod that has exited, ran before a reboot, or came from the
# snapshot. A pod therefore needs a running container that has started since this boot.
pods() {
  fields='{.metadata.deletionTimestamp}|{.status.initContainerStatuses[*].state.running.startedAt}'
  fields="$fields {.status.containerStatuses[*].state.running.startedAt}|{.metadata.namespace}|{$owner.kind}"
  fields="$fields|{$owner.uid}|{.metadata.labels.k8s-app}|{.status.podIPs[*].ip}|{.spec.containers[*].image}"
  get pods --field-selector "spec.nodeName=$node" -o jsonpath="{range .items[*]}$fields{\"\\n\"}{end}" |
    awk -F '|' -v since="$since" '$1 == "" && split($2, times, " ") && times[1] >= since' | cut -d '|' -f 3-
}

# `restore_jobs` prints the UIDs of the Jobs that a command can have created: directly, from a CronJob, through a
# ReplicationDestination of VolSync, or through a Restore of K8up. Nodes may list Jobs only while that command runs.
restore_jobs() {
  fields="{.metadata.uid}|{$owner.kind}|{.metadata.annotations.cronjob\\.kubernetes\\.io/instantiate}"
  get jobs -o jsonpath="{range .items[*]}$fields{\"\\n\"}{end}" 2>/dev/null |
    awk -F '|' '$2 == "" || $2 == "ReplicationDestination" || $2 == "Restore" || $3 == "manual" { print $1 }'
}

is_exempt() {
  # Velero's own Jobs maintain the repository, so they get no exemption.
  if [ "$kind" = Job ]; then printf '%s\n' "$jobs" | grep -qxF -e "$uid"; return; fi
  case $namespace/$app in kube-system/kube-dns | kube-system/coredns) return 0 ;; esac
  # Data mover pods inherit the node agent's image (vmware-tanzu/velero pkg/exposer/image.go).
  case $images in *velero*) [ "$namespace" = "$velero" ] ;; *) false ;; esac
}

running=$(pods)
case $running in *'|Job|'*) jobs=$(restore_jobs) ;; *) jobs='' ;; esac
additions=$(printf '%s\n' "$running" | while IFS='|' read -r namespace kind uid app addresses images; do
  is_exempt || continue
  for address in $addresses; do
    case $address in *[!0-9a-f.:]*) continue ;; *:*) version=6 ;; *) version=4 ;; esac
    echo "add element inet helix_drill exempt$version { $address }"
  done
done)
nft -f - <<END
flush set inet helix_drill exempt4
flush set inet helix_drill exempt6
$additions
END
