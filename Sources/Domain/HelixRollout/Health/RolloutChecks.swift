package import HelixCluster
import HelixModel
package import HelixPlan
import HelixSpec

/// The commands of `rollout.checks` that run on one node, using Scripts/rollout-checks.sh.
package struct RolloutChecks: Sendable {
  let nodeName: String
  let commands: [HookCommand]

  var isEmpty: Bool { commands.isEmpty }

  /// Defines `helix_checks_before` and `helix_checks_poll`.
  var library: ScriptLibrary {
    ScriptLibrary(
      .rolloutChecks(
        checkedNode: nodeName, arguments: commands.flatMap { ["\($0.timeout)", $0.script] }))
  }

  /// The extra time in seconds needed to run the checks for the baseline and the final poll.
  ///
  /// Each check runs up to four times. The total allows 3 seconds to kill each run, plus two 5-second pauses.
  var timeout: Int { commands.map { 4 * ($0.timeout + 3) + 10 }.reduce(0, +) }

  /// The lines that show the checks in the plan.
  package var fields: [FieldChange] {
    commands.map { command in
      let lines = command.script.split(whereSeparator: \.isNewline)
      return lines.count > 1
        ? FieldChange("canary check", diff: unifiedDiff(from: "", to: command.script))
        : FieldChange("canary check", after: lines.joined())
    }
  }
}

extension RolloutChecks {
  /// Selects the checks that apply to a node, or no checks if the node has no canary period.
  package init(on node: K3sNode, watch: Int) {
    let commands = node.cluster.rollout.checks.filter { $0.appliesTo(node.host) }
    self.init(nodeName: node.name, commands: watch > 0 ? commands : [])
  }
}
