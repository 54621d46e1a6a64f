# Deletes the pods and ConfigMaps of the Velero Restores that helix-infra has created. Prints kubectl's output.

# The namespace of Velero.
namespace=${namespace?}
# The label of those objects, whose value for a pod is `restoring` or `skipped`.
label=${label?}
# The Restore that has succeeded.
restore=${restore?}

set -e
. kubectl.sh # from the caller
# The init container tries to remove Velero's marker files before it exits (cmd/velero-restore-helper).
helix_kubectl wait pods -A -l "$label=restoring,velero.io/restore-name=$restore" --for=condition=Initialized \
  --timeout=15s || true
helix_kubectl delete pods -A -l "$label" --grace-period=1 --wait=false
helix_kubectl -n "$namespace" delete configmaps -l "$label"
