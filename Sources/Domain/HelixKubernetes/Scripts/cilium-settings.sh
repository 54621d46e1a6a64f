# A shell function that lists the objects of Cilium.

# The JSONPath template that prints the rows.
helix_cilium_template=${helix_cilium_template?}

. kubectl.sh

# `helix_list_cilium` prints the rows that `CiliumSettings` parses. The caller defines `helix_kubectl`.
helix_list_cilium() {
  helix_kubectl get configmaps -A --field-selector metadata.name=cilium-config -o jsonpath="$helix_cilium_template" &&
    helix_kubectl get daemonsets.apps -A -l k8s-app=cilium -o jsonpath="$helix_cilium_template"
}
