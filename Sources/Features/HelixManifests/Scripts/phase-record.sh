# Functions for the ConfigMap that records phases and completed Jobs; see `PhaseRecord`.

. kubectl.sh

# `helix_read_record JSONPATH` prints entries of the record, or nothing if it does not exist.
helix_read_record() {
  helix_kubectl -n kube-system get configmap helix-infra-phases --ignore-not-found -o jsonpath="$1"
}

# `helix_patch_record JSON` applies a merge patch to the record, which must exist.
helix_patch_record() {
  helix_kubectl -n kube-system patch configmap helix-infra-phases --type merge -p "$1"
}

# `helix_write_record JSON` does the same, and creates the record if necessary.
helix_write_record() {
  helix_kubectl -n kube-system get configmap helix-infra-phases -o name >/dev/null 2>&1 ||
    helix_kubectl -n kube-system create configmap helix-infra-phases ||
    helix_kubectl -n kube-system get configmap helix-infra-phases -o name
  helix_patch_record "$1"
}
