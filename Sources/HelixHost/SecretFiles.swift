package import HelixModel
package import HelixPlan

/// Records the files to which a task has written a secret, so that their content stays hidden in the plan that removes
/// the secret from the task.
package enum SecretFiles {
  /// The entries that hosts store about what runs have applied.
  package typealias Records = [HostName: [String: String]]

  private static let prefix = "secret in "

  /// Adds the files that have a secret after a run, and removes those that it has replaced without one.
  package static func record(after plan: Plan, done: Set<StepID>, in records: inout Records) {
    let writes = Set(
      plan.graph.steps.filter {
        done.contains($0.id) && $0.instructions.contains { $0.content != nil }
      }.map(\.id))
    for change in plan.changes {
      for used in change.relied {
        if let path = path(in: used.fact, named: "sealed-file") {
          records[used.host]?[prefix + path] = "1"
        } else if let path = path(in: used.fact, named: "file"),
          change.steps.contains(where: writes.contains)
        {
          records[used.host]?[prefix + path] = nil
        }
      }
    }
  }

  /// Removes the content of the recorded files from the facts, and their checksums, which would expose a short secret.
  package static func withhold(_ records: Records, from observation: inout Observation) {
    for (host, record) in records {
      guard case .answered(var answers) = observation.hosts[host] else { continue }
      for (id, answer) in answers {
        guard let path = path(in: id, named: "file"), record[prefix + path] != nil,
          let checksum = answer.output.firstRange(of: "\nsha256 ")
        else { continue }
        answers[id]?.output = answer.output[..<checksum.upperBound] + "‹redacted›\n"
      }
      observation.hosts[host] = .answered(answers)
    }
  }

  /// Returns the path in `NAME:PATH`, which may follow the user who reads the fact.
  private static func path(in fact: FactID, named name: String) -> String? {
    let id = ":\(fact.rawValue)"
    return id.firstRange(of: ":\(name):").map { id[$0.upperBound...].replacing("\n", with: " ") }
  }
}
