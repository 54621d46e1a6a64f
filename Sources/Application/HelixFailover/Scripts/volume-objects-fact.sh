# Prints rows of the objects that `ClusterObjects` parses; or `failed` and kubectl's error.

# The JSONPath template that prints the rows.
template=${template?}

. kubectl.sh
list() {
  { errors=$(helix_kubectl "$@" 2>&1 >&3); } 3>&1 && return
  printf '\nfailed %.300s\n' "$(printf '%s\n' "$errors" | tail -n 1)"
  return 1
}

types=nodes,namespaces,persistentvolumes,persistentvolumeclaims,deployments.apps,statefulsets.apps,daemonsets.apps
types=$types,cronjobs.batch,jobs.batch,pods,services
velero=$(list get crd schedules.velero.io --ignore-not-found -o name) || { printf '%s\n' "$velero"; exit 1; }
if [ -n "$velero" ]; then
  for type in schedules backupstoragelocations backups podvolumebackups restores podvolumerestores; do
    types=$types,$type.velero.io
  done
fi
list get "$types" -A -o jsonpath="$template"
