@testable import HelixCLI
import HelixModel
import HelixPlan
@testable import HelixRun
import ResourceTestSupport
import TestSupport
import Testing

@Suite("the estimated duration of a plan")
struct RunEstimateTests {
  private let folder: ScratchFolder
  private let rollout: ExampleRollout

  init() throws { (folder, rollout) = (try ScratchFolder(), try ExampleRollout(nodes: 7)) }

  private func storeRunRecord(_ record: String, second: Int = 0) throws {
    try folder.write(record, to: "runs/20261121T05450\(second)Z-1.jsonl")
  }

  private func estimate(_ plan: Plan, parallelism: Int = 10) -> RunEstimate {
    RunEstimate(plan, parallelism: parallelism, records: folder.path)
  }

  @Test("a long estimate names the settings that limit the restarts of agents")
  func concurrencyHint() throws {
    func hint(nodes: Int = 80, concurrency: Int?) throws -> String {
      var plan = try ExampleRollout(nodes: nodes).plan
      plan.notes.adjustableConcurrency = concurrency
      let text = try #require(EstimateText.line(estimate(plan, parallelism: 2), of: plan))
      return text.split(separator: "\n").dropFirst().joined()
    }
    #expect(
      try hint(concurrency: 1)
        == "Agents restart 1 at a time. If your workloads tolerate more, raise rollout.concurrency in cluster.yaml."
    )
    #expect(try hint(concurrency: 2).hasSuffix("in cluster.yaml and apply's --parallelism."))
    #expect(try hint(concurrency: 3).hasSuffix("raise apply's --parallelism."))
    #expect(try hint(concurrency: nil) == "")
    #expect(try hint(nodes: 7, concurrency: 1) == "")
  }

  @Test("uses default step times if there are no run records")
  func defaults() {
    #expect(
      EstimateText.line(estimate(rollout.plan), of: rollout.plan)
        == "Estimate: 7 restarts, 2 canary watches of 60 s, about 5 min (default step times).")
    let empty = Plan(changes: [], graph: .empty)
    #expect(EstimateText.line(estimate(empty), of: empty) == nil)
  }

  @Test(
    "the estimate is based on the critical path, the latest step times and the parallelism limit"
  )
  func earlierRuns() throws {
    let record = try ExampleRollout.record(rollout.events())
    try storeRunRecord(record.replacing("\"seconds\":20", with: "\"seconds\":500"))
    try storeRunRecord(record, second: 1)
    try storeRunRecord("not a record\n", second: 2)
    // 1 s for a file, 5 × 20 s for restarts (three servers, the canary, other agents), 2 × 60 s for canary watches.
    #expect(estimate(rollout.plan).seconds == 221)
    #expect(estimate(rollout.plan).basis == .earlierRuns)
    #expect(estimate(rollout.plan, parallelism: 1).seconds == 267)
    // With 24 nodes, the first restart waits for 20 files, and the other agents take two batches.
    #expect(estimate(try ExampleRollout(nodes: 24).plan).seconds == 242)
  }

  @Test("the duration estimate ignores failed steps, and runs of other clusters or older versions")
  func ignoredRecords() throws {
    let record = try ExampleRollout.record(rollout.events())
    try storeRunRecord(record.replacing("\"cluster\":\"home\"", with: "\"cluster\":\"office\""))
    try storeRunRecord(record.replacing("\"after\":", with: "\"unknown\":"), second: 1)
    #expect(estimate(rollout.plan).basis == .defaults)
    try storeRunRecord(try ExampleRollout.record(rollout.events(.rollback)), second: 2)
    #expect(estimate(rollout.plan).basis == .both)
    #expect(estimate(rollout.plan).seconds == 271)
  }

  @Test("run records do not affect a saved plan")
  func savedPlan() throws {
    try folder.write("all: { hosts: { unused: } }", to: "inventory/hosts.yaml")
    for name in ["one", "two"] {
      try folder.write(
        "- { hosts: localhost, gather_facts: false, tasks: [copy: { dest: \(folder.file(name)), content: x }] }",
        to: "\(name).yaml")
    }
    let helix = HelixCommand(in: .init(filePath: folder.path))
    let before = try helix.require("plan", "one.yaml", "--out", "before")
    #expect(before.output.contains("(default step times)"))
    try helix.require("apply", "two.yaml", "--auto-approve")
    let after = try helix.require("plan", "one.yaml", "--out", "after")
    #expect(after.output.contains("(from earlier runs)"))
    #expect(folder.text(of: "before") == folder.text(of: "after"))
    try helix.require("apply", "before", "--auto-approve")
  }
}
