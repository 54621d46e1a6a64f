import Foundation
import HelixModel
import HelixPlan
@testable import HelixPreflight
@testable import ResourceTestSupport

extension K3sScenario {
  /// Adds lines to a host's machine fact, and removes existing lines that start with `prefix`.
  mutating func setMachine(of name: String, adding lines: String..., without prefix: String = "?")
    throws
  {
    let profile = cluster.hosts.first { $0.name.rawValue == name }?.profile ?? ""
    let kept = try Self.profile(profile, "k3s-machine").split(separator: "\n").filter {
      !$0.hasPrefix(prefix)
    }
    answers["\(name)/k3s-machine"] = (lines + kept.map(String.init)).joined(separator: "\n") + "\n"
  }

  /// Returns a plan in which an earlier play changes the resource at `address`.
  func plan(afterChanging address: ResourceAddress) throws -> Plan {
    var desired = try cluster.desired(hosts: cluster.hosts.map(\.name))
    let task = PreflightResult(
      address: address, outcome: .change(ResourceChange(.update, reason: "differs", steps: [])))
    desired.stages.insert(Stage(title: "prepare", items: [Stage.Item(resources: [task])]), at: 0)
    var observation = try cluster.observation { answers["\($0)/\($1.rawValue)"] }
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      observation.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    return try Planner.plan(desired, observation: observation, fingerprints: PlainFingerprints())
  }
}

extension Plan {
  /// The preflight results, formatted as `refused: …`, `deferred: …` or `warning: …`.
  var preflight: [String] { preflightDiagnostics.map { "\($0.status): \($0.diagnostic.summary)" } }

  var preflightRemedy: String { preflightDiagnostics.first?.diagnostic.remedy?.text ?? "" }

  private var preflightDiagnostics: [(status: String, diagnostic: Diagnostic)] {
    changes.filter { $0.address.kind == K3sPreflight.kind }.compactMap { change in
      switch change.status {
      case .refused(let diagnostic): ("refused", diagnostic)
      case .deferred(let diagnostic): ("deferred", diagnostic)
      case .planned: warnings.first { $0.summary == change.reason }.map { ("warning", $0) }
      }
    }
  }
}
