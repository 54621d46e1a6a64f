import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The agents of a site that are not inventory hosts: Linode pools, or the elastic group of a failover target.
///
/// cluster-autoscaler deletes a machine that has no Node or looks unneeded. After a restore, the cluster does not know
/// the Nodes and volumes that are newer than its data, so nothing in the cluster protects their machines.
struct CloudAgents: Sendable {
  static let poolLabel = "helix.infra/pool"

  /// The label key of their Nodes.
  let label: String
  /// The name of cluster-autoscaler's Deployment; nil if every pool has a fixed size.
  let autoscaler: String?

  /// Returns nil if the site has no such agents.
  init?(_ inventory: Inventory) {
    if inventory.isAtTarget {
      let target = inventory.aws?.targets.first { $0.name.value == inventory.target }
      guard target?.autoscale != nil else { return nil }
      label = "helix.infra/elastic"
      autoscaler = "cluster-autoscaler-aws"
    } else {
      guard let pools = inventory.linode?.pools else { return nil }
      label = Self.poolLabel
      autoscaler = pools.contains { $0.minimum < $0.maximum } ? "cluster-autoscaler" : nil
    }
  }

  /// The instructions that stop the autoscaler once the API is ready.
  var stopAutoscaler: [Instruction] { stopInstructions(awaitsAPI: false) }

  /// An attempt while k3s starts, which the server completes even if the run is killed.
  ///
  /// It never fails, so that the wait for the API reports why k3s does not start.
  var stopAutoscalerDuringStart: [Instruction] { stopInstructions(awaitsAPI: true) }

  private func stopInstructions(awaitsAPI: Bool) -> [Instruction] {
    guard let autoscaler else { return [] }
    let script = renderScript(.restoreStopAutoscaler(deployment: autoscaler, awaitsAPI: awaitsAPI))
    let title = awaitsAPI ? "stop \(autoscaler) while k3s starts" : "stop \(autoscaler)"
    return [.launch(BackgroundScript(title, script: script, timeout: 600))]
  }

  func announceStop(in change: inout ResourceChange, on server: HostName) {
    guard let autoscaler else { return }
    change.disruption = change.disruption.map { "\($0); stops \(autoscaler)" }
    change.warnings.append(
      Diagnostic(
        "\(autoscaler), if installed, stays stopped until you start it",
        reason: "its machines may have volumes that the restored cluster does not know, and it"
          + " would delete those machines with their disks",
        remedy: "copy the data that you need from the autoscaled machines, then run:"
          + " \(.kubectl("-n kube-system scale deployment \(autoscaler) --replicas=1", on: server))",
        severity: .warning))
  }
}
