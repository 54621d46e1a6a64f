import Foundation
import HelixApp
import HelixCLI
import HelixModel
import HelixPlan
import HelixSecrets
import RecordedHosts

/// Prints the plan of the project in the working directory, from facts that `plan --keep-answers` saved.
///
/// `scripts/demo` runs it on machines that cannot boot hosts. It fails if the plan has a warning, a refusal or a
/// deferred change, which indicates outdated facts.
@main
enum RecordedPlan {
  static func main() {
    guard CommandLine.arguments.count == 2 else { fail("usage: recorded-plan FACTS") }
    do {
      try printPlan(facts: URL(fileURLWithPath: CommandLine.arguments[1]))
    } catch {
      fail(Diagnostics(of: error).all.map { "error: \($0.summary)" }.joined(separator: "\n"))
    }
  }

  private static func printPlan(facts: URL) throws {
    let observation = try JSONDecoder().decode(Observation.self, from: Data(contentsOf: facts))
    let project = try Project.load(
      PlanRequest(inventory: "inventory", playbooks: []), catalogue: .all,
      reader: DiskSourceReader())
    var plan = try Planner.plan(
      project.desired, observation: observation, fingerprints: KeyedFingerprinter.placeholder,
      warnings: project.warnings)
    plan.cluster = project.inventory.cluster?.name.value
    let text = PlanText().render(plan, hostCount: project.hosts.count)
    FileHandle.standardOutput.write(Data(text.utf8))
    guard plan.warnings.isEmpty, plan.refusals.isEmpty, plan.deferred.isEmpty else {
      throw Diagnostics(
        plan.warnings + [Diagnostic("the facts in \(facts.path) do not match the project")])
    }
  }

  private static func fail(_ message: String) -> Never {
    FileHandle.standardError.write(Data("\(message)\n".utf8))
    exit(1)
  }
}
