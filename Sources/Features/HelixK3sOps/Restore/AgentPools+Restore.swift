import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Stops the autoscaler of a restored cluster.
///
/// cluster-autoscaler deletes a machine that has no Node or looks unneeded. After a restore, the cluster does not know
/// the Nodes and volumes that are newer than its data, so nothing in the cluster protects their machines.
extension AgentPools {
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
