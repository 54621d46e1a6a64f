# Deletes the Node and the node password of a pool check's machine.

machine=${machine?}

. kubectl.sh

helix_kubectl delete node "$machine" --ignore-not-found
helix_kubectl -n kube-system delete secret "$machine.node-password.k3s" --ignore-not-found --wait=false
