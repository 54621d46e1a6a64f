# Checks the nodes, the cluster DNS or the workloads of a site, and prints what is not ready. It exits with:
#
#     1  A requirement is not met.
#     3  The API does not respond.

# `nodes`, `dns`, `workloads` or `baseline`.
subject=${subject?}
program=$(cat site-health.awk)
# Further rows for the program.
set -- "$@"

. kubectl.sh # from the caller
settings=$(printf '%s\n' "$@")
ready='.status.conditions[?(@.type=="Ready")]'

# `get TYPES ROW [FLAG…]` prints a JSONPath for each object.
get() (
  types=$1 row=$2
  shift 2
  helix_kubectl get "$types" "$@" -o jsonpath="{range .items[*]}$row"'{"\n"}{end}'
)

read_workloads() {
  row='workload|{.kind}|{.metadata.namespace}|{.metadata.name}|{.spec.template.metadata.labels.k8s-app}'
  row=$row'|{.spec.replicas}{.status.desiredNumberScheduled}'
  available='.status.conditions[?(@.type=="Available")]'
  row="$row|{$available.status}|{$available.lastTransitionTime}"
  get deployments.apps,statefulsets.apps,daemonsets.apps \
    "$row"'|{.status.conditions[?(@.type=="ReplicaFailure")].message}' "$1"
}

read_pods() {
  owner='.metadata.ownerReferences[?(@.controller==true)]'
  row="pod|{$owner.kind}|{.metadata.namespace}|{$owner.name}|{.metadata.name}|{.spec.nodeName}|{.status.phase}"
  row="$row|{.spec.restartPolicy}|{.metadata.deletionTimestamp}|{$ready.status}|{$ready.lastTransitionTime}"
  row=$row'|{.metadata.creationTimestamp}|{.spec.volumes[*].persistentVolumeClaim.claimName}'
  row=$row'|{.status.initContainerStatuses[*].state.waiting.reason} {.status.containerStatuses[*].state.waiting.reason}'
  row=$row' {.status.conditions[?(@.type=="PodScheduled")].message} {.status.conditions[?(@.type=="Initialized")].message}'
  get pods "$row {$ready.message}" "$1"
}

# The leases are read first, so that no status is older than the renewal that confirms it.
read_rows() {
  get leases.coordination.k8s.io 'lease|{.metadata.name}|{.spec.renewTime}' --namespace=kube-node-lease &&
    get nodes "node|{.metadata.name}|{$ready.status}|{$ready.message}" || return
  case $subject in
  nodes) return ;;
  dns) scope=--namespace=kube-system ;;
  *) scope=--all-namespaces ;;
  esac
  read_workloads "$scope" && read_pods "$scope"
}

# evaluate ROWS…
evaluate() { printf '%s\n' "$settings" "$@" | LC_ALL=C awk -v subject="$subject" "$program"; }

rows=$(read_rows) || exit 3
if [ "$subject" = baseline ]; then
  evaluate "$rows"
  exit
fi

# etcd still has the statuses from before a restore or a shutdown. A result therefore counts only once the kubelets that
# it depends on have renewed their leases, which they do every 10 s (kubernetes.io/docs/reference/node/node-status,
# "Heartbeats"). Unlike the age of a lease, a renewal does not depend on synchronized clocks.
earlier=$(printf '%s\n' "$rows" | sed -n 's/^lease|/earlier-lease|/p'; echo confirming)
deadline=$(($(date +%s) + 12))
while problems=$(evaluate "$rows"); do
  sleep 2
  now=$(date +%s)
  rows=$(read_rows) || exit 3
  if problems=$(evaluate "$earlier" "$rows"); then
    [ -z "$problems" ] || printf '%s\n' "$problems"
    exit 0
  fi
  [ "$now" -lt "$deadline" ] || break
done
printf '%s\n' "$problems"
exit 1
