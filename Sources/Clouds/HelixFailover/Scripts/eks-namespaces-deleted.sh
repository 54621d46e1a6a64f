# Succeeds if the namespaces are gone, together with the volumes that Kubernetes deletes with their claims.

# The names, separated by spaces.
namespaces=${namespaces?}

set -e
. kubectl.sh # from the caller
volumes='{range .items[?(@.spec.persistentVolumeReclaimPolicy=="Delete")]}{.spec.claimRef.namespace} {end}'
left=$(helix_kubectl get namespaces -o 'jsonpath={.items[*].metadata.name}')
left="$left $(helix_kubectl get persistentvolumes -o "jsonpath=$volumes")"
for namespace in $namespaces; do
  case " $left " in *" $namespace "*) echo "$namespace or one of its volumes still exists"; exit 1 ;; esac
done
