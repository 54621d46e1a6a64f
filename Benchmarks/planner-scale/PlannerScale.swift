import Foundation
import HelixApp
import HelixCLI
import HelixModel
import HelixPlan
import HelixSecrets
import RecordedHosts

/// Measures the time and memory needed to plan many hosts, using the recorded facts of a few.
///
/// usage: planner-scale ANSWERS PLAYBOOKS HOSTS... | planner-scale pool ANSWERS
/// ANSWERS is the file that `helix-infra plan --keep-answers` wrote for bare hosts or for a running
/// cluster. Times are CPU times.
@main
enum PlannerScale {
  static func main() throws {
    let arguments = CommandLine.arguments.dropFirst()
    if arguments.first == "pool", let answers = arguments.last {
      return try measurePool(answers)
    }
    guard arguments.count >= 3, let answers = arguments.first else {
      printLine("usage: planner-scale ANSWERS PLAYBOOKS HOSTS...")
      exit(64)
    }
    let folder = arguments[arguments.startIndex + 1]
    let recorded = try JSONDecoder().decode(
      Observation.self, from: Data(contentsOf: URL(fileURLWithPath: answers)))
    printLine(
      "hosts  resources   steps  restarts   load s   plan s  render s  total s  us/resource  peak MiB"
    )
    for count in arguments.dropFirst(2).compactMap({ Int($0) }) {
      try measure(hosts: count, recorded: recorded, playbooks: folder)
    }
  }

  private static func measurePool(_ answers: String) throws {
    let recorded = try JSONDecoder().decode(
      Observation.self, from: Data(contentsOf: URL(fileURLWithPath: answers)))
    let ratio = try PoolScale.measure(recorded)
    printLine("a pool of 500 machines costs a plan \(decimal(ratio)) times what one of 50 does")
    if ratio > 12 { exit(1) }
  }

  private static func measure(hosts: Int, recorded: Observation, playbooks: String) throws {
    let inventory = RecordedInventory(hosts: hosts, recorded: recorded, playbooks: playbooks)
    let observation = inventory.observation
    let request = PlanRequest(inventory: "inventory", playbooks: ["playbooks/site.yaml"])

    let start = clock()
    let project = try Project.load(request, catalogue: .all, reader: inventory)
    let loaded = clock()
    let plan = try Planner.plan(
      project.desired, observation: observation, fingerprints: inventory.fingerprints)
    let planned = clock()
    let text = PlanText().render(plan, hostCount: project.hosts.count)
    let rendered = clock()

    guard plan.refusals.isEmpty, plan.deferred.isEmpty, !text.isEmpty else {
      printLine("the plan is not whole: \(plan.refusals.first?.summary ?? "changes are deferred")")
      exit(1)
    }
    let resources = plan.changes.count
    let restarts = plan.graph.steps.count { $0.id.name == "restart" }
    let total = seconds(rendered - start)
    printLine(
      [
        padded("\(hosts)", 5), padded("\(resources)", 10), padded("\(plan.graph.steps.count)", 7),
        padded("\(restarts)", 9),
        padded(decimal(seconds(loaded - start)), 8), padded(decimal(seconds(planned - loaded)), 8),
        padded(decimal(seconds(rendered - planned)), 9), padded(decimal(total), 8),
        padded(decimal(total * 1e6 / Double(resources)), 12), padded("\(peakMemory())", 9),
      ].joined(separator: " "))
  }

  private static func seconds(_ ticks: Int) -> Double { Double(ticks) / Double(CLOCKS_PER_SEC) }

  private static func decimal(_ number: Double) -> String {
    let hundredths = Int((number * 100).rounded())
    let rest = hundredths % 100
    return "\(hundredths / 100).\(rest < 10 ? "0" : "")\(rest)"
  }

  private static func padded(_ text: String, _ width: Int) -> String {
    String(repeating: " ", count: max(0, width - text.count)) + text
  }

  /// Returns the peak resident set size in MiB.
  private static func peakMemory() -> Int {
    let status = (try? String(contentsOfFile: "/proc/self/status", encoding: .utf8)) ?? ""
    let line = status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
    return line.flatMap { Int($0.split(separator: " ").dropFirst().first ?? "") }.map { $0 / 1024 }
      ?? 0
  }

  private static func printLine(_ text: String) {
    FileHandle.standardOutput.write(Data("\(text)\n".utf8))
  }
}
