# A shell function that detects a node status from before a reboot.

. kubectl.sh

# `helix_node_reports_boot NODE [KUBECONFIG]` succeeds if the node's status is from the current boot of this host.
#
# A host can reboot faster than Kubernetes marks its node as unreachable. The kubelet updates the boot ID together with
# the conditions (kubernetes pkg/kubelet/nodestatus/setters.go, `MachineInfo`).
helix_node_reports_boot() {
  helix_boot=$(helix_kubectl_within 15 ${2:+--kubeconfig "$2"} get node "$1" -o 'jsonpath={.status.nodeInfo.bootID}') &&
    [ "$helix_boot" = "$(cat /proc/sys/kernel/random/boot_id)" ]
}
