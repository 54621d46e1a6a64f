import HelixK3s
import HelixModel
import HelixPlan

/// The wait conditions for an UpgradePlan and its nodes.
extension UpgradeScripts {
  /// Waits until the controller has processed the UpgradePlan.
  var untilPlanIsProcessed: Wait {
    switch plan.target {
    case .release:
      Wait(
        "system-upgrade-controller has processed \(name)",
        script: renderScript(
          """
          \(planLibrary)
          helix_latest=$(helix_own get \(UpgradePlanCRD.name) "$plan" -o jsonpath='{.status.latestVersion}')
          [ "$helix_latest" = "$pinned_tag" ]
          """),
        timeout: 300, interval: 2, diagnosis: UpgradeDiagnosis.name, of: [name]
      ).backingOff()
    case .channel:
      Wait(
        "system-upgrade-controller has polled the channel of \(name) (every 15 minutes)",
        script: renderScript(
          """
          \(planLibrary)
          helix_read_channel "$plan"
          [ -n "$helix_tag" ]
          """),
        timeout: Self.channelPollTimeout, interval: 2, diagnosis: UpgradeDiagnosis.name, of: [name])
    }
  }

  /// The number of seconds to wait for a channel poll.
  ///
  /// This is longer than the controller's polling interval.
  private static let channelPollTimeout = 1200

  /// Waits until a node reports the target version.
  ///
  /// The wait also ends if the script `shortcut` exits with 0.
  func untilUpgraded(_ node: String, within timeout: Int, or shortcut: Script = "") -> Wait {
    Wait(
      "\(node) runs \(targetDescription)",
      script: renderScript(
        """
        \(planLibrary)
        \(shortcut)
        helix_read_tag
        helix_version=$(helix_kubectl get node \(shellQuoted(node)) \\
          -o jsonpath='{.status.nodeInfo.kubeletVersion}') || exit 1
        echo "$helix_version"
        [ -n "$helix_tag" ] && helix_is_target "$helix_version"
        """),
      timeout: timeout, interval: 3, diagnosis: UpgradeDiagnosis.name, of: [name, node]
    ).backingOff()
  }

  /// Waits until a node reports the target version, or its Job has restarted k3s with a version that may be crashing.
  ///
  /// Only the node's host can detect that restart: a crashing kubelet may renew its lease, and never post a status.
  /// The wait for an agent also ends when its kubelet is unreachable, because k3s or the host may be frozen.
  func untilRestarted(_ node: String, on host: HostName, within timeout: Int) -> Wait {
    let isUnreachable: Script = """
      [ "$(helix_kubectl get node \(shellQuoted(node)) \\
        -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}')" != Unknown ] || exit 0
      """
    var wait: Wait = untilUpgraded(
      node, within: timeout, or: plan.role == .server ? "" : isUnreachable)
    wait.alternative = Wait.Alternative(host: host, script: JobUpgrade.restartCheck)
    return wait
  }

  /// Waits until the controller has finished upgrading a node.
  func untilDone(_ node: String) -> Wait {
    Wait(
      "the upgrade Job on \(node) has finished"
        + (plan.uncordonsNodes ? " and \(node) is schedulable again" : ""),
      script: renderScript(.awaitUpgradeJob(node: node, upgradePlan: planLibrary)),
      timeout: 600, interval: 3, diagnosis: UpgradeDiagnosis.name, of: [name, node]
    ).backingOff()
  }

  /// Waits until an agent reports the target version, is ready and is schedulable again.
  func untilAgentIsDone(_ node: String, within timeout: Int) -> Wait {
    Wait(
      "\(node) runs \(targetDescription)",
      script: renderScript(.awaitUpgradedAgent(node: node, upgradePlan: planLibrary)),
      timeout: timeout, interval: 3, diagnosis: UpgradeDiagnosis.name, of: [name, node]
    ).backingOff()
  }

  /// The target version as text for titles.
  var targetDescription: String {
    switch plan.target {
    case .release(let release): "\(release)"
    case .channel: "the channel's version"
    }
  }
}
