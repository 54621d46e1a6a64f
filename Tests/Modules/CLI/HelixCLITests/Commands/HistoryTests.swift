import Foundation
import HelixModel
import HelixPlan
@testable import HelixRun
import ResourceTestSupport
import TestSupport
import Testing

@Suite("the history of runs")
struct HistoryTests {
  private let folder: ScratchFolder
  private let record: String

  init() throws {
    folder = try ScratchFolder()
    record = try ExampleRollout.record(ExampleRollout(nodes: 7).events())
  }

  private func storeRunRecord(_ record: String, second: Int = 0) throws {
    try folder.write(record, to: ".helix-infra/runs/20261121T05450\(second)Z-1.jsonl")
  }

  private func output(_ program: String, _ arguments: String...) throws -> String {
    let ran = try run(program, arguments, in: URL(filePath: folder.path))
    try #require(ran.status == 0, "\(ran.all)")
    return ran.output
  }

  @Test("history shows the newest run even if its recorded duration is absurdly large")
  func showsLastRun() throws {
    try storeRunRecord(record)
    try storeRunRecord(record.replacing(/"seconds":\d+/, with: #""seconds":1e300"#), second: 1)
    #expect(try output(helixInfra, "history", "last").contains("done after 1000000000 s"))
    #expect(try output(helixInfra, "history").contains(/221 s .*\n.* 1000000000 s\b/))
  }

  @Test(
    "history last warns about an unreadable record, and shows the run before it",
    arguments: ["\0\0\0\n", "{\"version\":99}\n"])
  func skipsUnreadableRecord(unreadable: String) throws {
    try storeRunRecord(record)
    try storeRunRecord(unreadable, second: 1)
    let ran = try run(helixInfra, ["history", "last"], in: URL(filePath: folder.path))
    #expect(ran.status == 0 && ran.output.contains("20261121T054500Z"), "\(ran.all)")
    #expect(ran.errors.contains("warning") && ran.errors.contains("20261121T054501Z-1.jsonl"))
  }

  @Test("prints one row for each run, within the width of a narrow terminal")
  func narrowTerminal() throws {
    try storeRunRecord(record)
    try storeRunRecord(record, second: 1)
    let command = "stty cols 45 rows 20; \(shellQuoted(helixInfra)) history"
    #expect(
      try output("script", "-qec", command, "/dev/null").split(separator: "\r\n") == [
        "20261121T054500Z  done  221 s  apply  alice …",
        "20261121T054501Z  done  221 s  apply  alice …",
      ])
  }

  @Test("a run's critical path includes a step that failed while waiting for etcd quorum")
  func failedWait() throws {
    let (first, second) = (restartStepID(of: "a"), restartStepID(of: "b"))
    let wait = Event.stepWaiting(.init(step: second, title: "", words: "", after: [first]))
    try storeRunRecord(
      ExampleRollout.record([
        (0, .stepStarted(.init(step: first, title: "", host: "a", after: []))),
        (5, .stepEnded(.init(step: first, outcome: .done, seconds: 5))), (5, wait), (9, wait),
        (60, .stepEnded(.init(step: second, outcome: .failed(Diagnostic("no")), seconds: 0))),
      ]))
    let entry = try RunHistory.find("last", in: folder.file(".helix-infra"))
    let path = RunTimeline(try RunHistory.read(entry.path).lines).spans.filter(\.isCritical)
    #expect(path.map { [$0.start, $0.end] } == [[0, 5], [5, 60]])
  }

  private func restartStepID(of host: HostName) -> StepID {
    StepID(ResourceAddress(host: host, kind: "k3s-service"), "restart")
  }
}
