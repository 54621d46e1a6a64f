# Deletes the join tokens of the elastic group, which move with etcd. Prints kubectl's output.

description=${description?}

set -e
. kubectl.sh # from the caller
encoded=$(printf %s "$description" | base64)
tokens=$(helix_kubectl -n kube-system get secrets --field-selector type=bootstrap.kubernetes.io/token \
  -o "jsonpath={.items[?(@.data.description==\"$encoded\")].metadata.name}")
for token in $tokens; do helix_kubectl -n kube-system delete secret "$token" --ignore-not-found; done
