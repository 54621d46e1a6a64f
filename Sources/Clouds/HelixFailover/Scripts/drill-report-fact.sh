# Prints the state of a drill's cluster. A section that cannot be read contains the error.
#
# It prints no pod specs, termination messages or application logs, because they can contain secrets.

# The namespace of Velero; empty if Velero does not restore the volumes.
velero=${velero?}

. kubectl.sh # from the caller

# `section TITLE COMMAND…` prints the last 400 kB of the output. It drops a partial line, whose secret could not be
# redacted any more.
section() {
  printf '\n## %s\n' "$1"
  shift
  { echo; "$@" 2>&1; } | tail -c 400000 | sed 1d
}

# `rows TYPE ROW [FLAG…]` prints a JSONPath for each object.
rows() (
  type=$1 row=$2
  shift 2
  helix_kubectl get "$type" "$@" -o jsonpath="{range .items[*]}$row"'{"\n"}{end}'
)

containers() {
  row='{.metadata.namespace}/{.metadata.name} {.status.conditions[?(@.status=="False")].message}'
  for list in initContainerStatuses containerStatuses; do
    for field in state.waiting.reason state.waiting.message state.terminated.exitCode lastState.terminated.reason \
      lastState.terminated.exitCode
    do row="$row {.status.${list}[*].$field}"; done
  done
  rows pods "$row" -A | awk 'NF > 1 { $1 = $1; print }'
}

# A Restore has only the number of its errors.
velero_errors() {
  for server in $(helix_kubectl -n "$velero" get deployments.apps -o name | grep velero); do
    helix_kubectl -n "$velero" logs "$server" --tail=20000 --pod-running-timeout=1s
  done | grep -E 'level"?[=:]"?(error|warning)'
}

section Nodes rows nodes \
  '{.metadata.name} Ready={.status.conditions[?(@.type=="Ready")].status} {.status.conditions[?(@.type=="Ready")].message}'
section Pods helix_kubectl get pods -A -o wide
section 'Pod conditions and exit codes' containers
section 'Workloads and claims' helix_kubectl get -A \
  deployments.apps,statefulsets.apps,daemonsets.apps,jobs.batch,persistentvolumeclaims
section Events helix_kubectl get events -A --sort-by=.metadata.creationTimestamp
if [ -n "$velero" ]; then
  section 'Backup locations' rows backupstoragelocations.velero.io '{.metadata.name} {.status}' -n "$velero"
  section Restores rows restores.velero.io '{.metadata.name} {.status}' -n "$velero"
  section 'Volume restores' rows podvolumerestores.velero.io \
    '{.spec.pod.namespace}/{.spec.pod.name} {.spec.volume} {.status}' -n "$velero"
  section "Errors in Velero's log" velero_errors
fi
