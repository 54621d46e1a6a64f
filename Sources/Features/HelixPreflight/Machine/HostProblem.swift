import HelixCluster
import HelixModel
import HelixPlan

/// A condition of a host that keeps k3s from working, and the policy that decides its effect on a plan.
///
/// It refuses a node that is being installed, or defers it if the plan may fix the cause first; the next plan checks
/// again. A running node gets a warning, so that a new check never blocks an existing cluster.
struct HostProblem: Sendable {
  /// The nodes whose changes the problem blocks; all other nodes get a warning.
  enum Scope: Sendable {
    /// The problem is not certain, or k3s works in part.
    case noNode
    case newNode
    /// k3s cannot even restart.
    case everyNode
  }

  /// The name in the resource's address, if the node has several problems.
  var name: String
  var diagnostic: Diagnostic
  /// The host on which the cause is fixed.
  var host: HostName
  /// Lowercase substrings of path, package and service names; a native task that changes a match may fix the cause.
  var fixedBy: [String]
  var blocks = Scope.newNode

  func outcome(isNewNode: Bool, _ facts: FactReader) -> ComparisonOutcome {
    var diagnostic = diagnostic
    guard blocks == .everyNode || blocks == .newNode && isNewNode else {
      diagnostic.severity = .warning
      return .unchanged(reason: diagnostic.summary, warning: diagnostic)
    }
    guard mayBeFixed(by: facts) else { return .refused(diagnostic) }
    diagnostic.remedy =
      "an earlier task may fix this: apply this plan, then run apply again"
      + (diagnostic.remedy.map { ". If the problem remains, \($0)" } ?? "")
    return .deferred(diagnostic)
  }

  /// A task that Ansible runs can change anything; a native task changes only what it names.
  private func mayBeFixed(by facts: FactReader) -> Bool {
    !facts.changing("task", on: host).isEmpty
      || ["file", "package", "service"].flatMap { facts.changing($0, on: host) }.contains {
        let name = $0.resource.address.name.lowercased()
        return fixedBy.contains { name.contains($0) }
      }
  }
}

/// The result of one preflight check, as a resource so that a plan can report several problems per node.
struct PreflightResult: Resource {
  let address: ResourceAddress
  let outcome: ComparisonOutcome

  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) -> ComparisonOutcome { outcome }

  /// The position among the results of a node: refusals, deferrals, then warnings.
  var rank: Int {
    switch outcome {
    case .refused: 0
    case .deferred: 1
    case .unchanged, .change: 2
    }
  }
}

extension K3sNode {
  /// Returns a problem whose cause is on the node's own host.
  func problem(
    _ name: String, _ summary: String, reason: String, remedy: String, fixedBy: [String],
    blocks: HostProblem.Scope = .newNode
  ) -> HostProblem {
    HostProblem(
      name: name, diagnostic: Diagnostic(summary, reason: reason, remedy: remedy, at: place),
      host: host, fixedBy: fixedBy, blocks: blocks)
  }
}
