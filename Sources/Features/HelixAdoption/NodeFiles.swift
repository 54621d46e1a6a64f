import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The tokens on a node, and the files and workloads that other tools have added.
struct NodeFiles: Sendable {
  /// The password parts of the tokens that a server uses.
  var token: SecretValue?
  var agentToken: SecretValue?
  /// The paths in server/manifests that were not created by k3s.
  var manifests: [String]
  /// The kube-vip and MetalLB DaemonSets.
  ///
  /// They are listed separately because an installer may have deleted their manifests.
  var loadBalancers: [String]
  var hasRegistries: Bool
  /// The UpgradePlans with which another tool upgrades k3s.
  var upgradePlans: [String]
  /// The virtual IP for which helix-infra has configured keepalived.
  var virtualIP: String?

  /// The top-level entries that k3s itself creates in server/manifests (see `manifests` in the k3s repository).
  private static let packagedManifests = Set(
    (K3sFlags.components + ["ccm", "rolebindings"]).map { "\($0).yaml" } + ["metrics-server"])

  /// Returns the fact for a node.
  ///
  /// The output contains secrets, so only the `init` command may request this fact.
  static func fact(_ role: K3sNodeRole, _ directory: K3sDataDirectory) -> Fact<NodeFiles> {
    Fact<NodeFiles>(
      "k3s-node-files",
      command: .nodeFilesFact(
        server: role == .server ? directory.server : "", planRows: ForeignUpgradePlans.jsonPath),
      parse: parse, summary: { _ in "read" })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> NodeFiles {
    let lines = FactLines(answer.output)
    guard lines.has("end") else {
      throw Diagnostic("cannot read the k3s token", reason: "the host's output is incomplete")
    }
    return NodeFiles(
      token: lines["token"].map { SecretValue($0) },
      agentToken: lines["agent-token"].map { SecretValue($0) },
      manifests: lines.all("manifest").filter {
        !packagedManifests.contains(String($0.prefix { $0 != "/" }))
      },
      loadBalancers: lines.all("daemonset").filter {
        $0.contains("kube-vip") || $0.contains("metallb")
      },
      hasRegistries: lines.has("registries"), upgradePlans: ForeignUpgradePlans.names(in: lines),
      virtualIP: lines["virtual-ip"].flatMap { isIPAddress($0) ? $0 : nil })
  }
}
