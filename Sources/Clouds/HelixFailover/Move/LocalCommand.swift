import FoundationEssentials
import HelixApp
import HelixClusterRecord
import HelixK3s
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixVolumes

/// A command from aws.yaml that runs on this machine, with a temporary kubeconfig for a site.
struct LocalCommand {
  /// The resource type in the plan.
  let type: String
  let title: String
  let command: String
  let variables: [(String, String)]
  /// The timeout in seconds.
  let timeout: Int
  /// Whether the kubeconfig names a server if the endpoint is down, as that of kube-vip is until pods run.
  var avoidsDownEndpoint = false

  func phase(kubeconfig: String) -> PhaseChange {
    let all: [(String, String)] = [("KUBECONFIG", kubeconfig)] + variables
    let exports: [String] = all.map { "export \($0.0)=\(shellQuoted($0.1))\n" }
    return PhaseChange(
      type: type, title: title, host: .aws, fields: [FieldChange("command", after: command)],
      reason: "the command is configured in aws.yaml",
      instructions: [.run(titled: command, exports.joined() + command)], timeout: timeout)
  }
}

extension FailoverSites {
  func run(_ command: LocalCommand, at name: SiteName) async throws {
    let site = try loadSite(name)
    let kubeconfig = URL(filePath: home.inventory.stateFile("kubeconfig-restore")).absoluteURL.path
    try? FileManager.default.removeItem(atPath: kubeconfig)
    defer { try? FileManager.default.removeItem(atPath: kubeconfig) }
    try await runner.apply(
      "fetch a kubeconfig for site \(name)",
      AdminKubeconfig(mergingInto: kubeconfig, avoidsDownEndpoint: command.avoidsDownEndpoint),
      at: site)
    try await runner.apply(command.phase(kubeconfig: kubeconfig), at: site)
  }
}
