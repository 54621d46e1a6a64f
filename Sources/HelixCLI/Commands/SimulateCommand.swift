import ArgumentParser
import Foundation
import HelixApp
import HelixPlan
import HelixRun

/// Simulates applying a plan, on virtual hosts.
struct SimulateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "simulate", abstract: "Simulate applying a plan, with injected faults.",
    discussion: """
      Uses the scheduler and the etcd quorum checks of apply; only hosts and time are simulated. \
      Takes a saved plan, or makes a new plan from playbooks. Changes nothing on any host. Exits \
      with 1 when a run violated a safety rule.
      """)

  @Argument(help: "A saved plan, or playbooks in order.", completion: .file())
  var plans: [String] = []

  @Option(
    name: .customLong("fault"),
    help: ArgumentHelp(
      "A fault to inject: kind=KIND[,host=HOST][,step=GLOB]; repeatable.",
      discussion: """
        Kinds: \(SimulatedFault.Kind.allCases.map(\.rawValue).joined(separator: ", ")). The glob is \
        matched against a step's whole name, as in 'master-2/k3s-service#*'. Without --fault, \
        every run gets random faults.
        """))
  var faults: [String] = []

  @Option(help: "How many runs; default 1 with a fault, 1000 without.")
  var runs: Int?

  @Option(help: "Random seed of the first run; the same seed repeats the same run.")
  var seed: UInt64 = 1

  @Flag(name: .shortAndLong, help: "Tell the worst run from its beginning to its end.")
  var verbose = false

  @Flag(help: "Print the outcome as JSON; `helix-infra schema simulate` describes it.")
  var json = false

  @OptionGroup var parallelism: ParallelismOptions
  @OptionGroup var options: PlanOptions

  func validate() throws {
    guard (runs ?? 1) >= 1, (runs ?? 1) <= 1_000_000 else {
      throw ValidationError("--runs takes a number from 1 to 1000000")
    }
  }

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      let requests = try FaultRequest.read(faults)
      let plan = try await Plan.read(plans, options, console)
      let setup = SimulationSetup(plan)
      let batch = SimulationBatch(
        setup: setup, faults: faults.isEmpty ? nil : try FaultRequest.resolve(requests, in: setup),
        parallelism: parallelism.parallelism, seed: seed,
        runs: runs ?? (faults.isEmpty ? 1000 : 1))
      let report = batch.report
      if json {
        console.answer(try report.jsonDocument())
      } else {
        console.answer(SimulationText(style: console.output, tellsWorst: verbose).render(report))
      }
      guard report.violations.isEmpty else { throw Failure(.failed) }
    }
  }
}
