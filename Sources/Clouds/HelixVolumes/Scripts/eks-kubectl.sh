# Replaces `helix_kubectl` for an EKS cluster, whose API is reached from this machine.

helix_kubeconfig=${helix_kubeconfig?}

. kubectl.sh

helix_kubectl() { kubectl --kubeconfig "$helix_kubeconfig" --request-timeout=60s "$@"; }
