import HelixSpec

/// Runs the kubectl of k3s on a server.
package enum Kubectl {
  /// The words that run k3s's kubectl, through its link where the host has one.
  ///
  /// k3s-upgrade fails when a second command line has "k3s " and then "server" or "agent"
  /// (k3s-io/k3s-upgrade scripts/upgrade.sh, `get_k3s_process_info`), as a node's name may.
  package static let command =
    "$([ \(link) -ef \(K3sPaths.binary) ] && echo \(link) || echo \(K3sPaths.binary) kubectl)"
  private static let link = "/usr/local/bin/kubectl"

  /// `helix_kubectl` is a server's kubectl, which never waits long for an API that hangs, and
  /// `helix_served` tells whether the server runs at all.
  package static let shell = """
    helix_kubectl() { timeout 60 \(command) --request-timeout=20s "$@"; }
    helix_served() { [ -x \(K3sPaths.binary) ] && systemctl is-active --quiet k3s.service; }
    """
}
