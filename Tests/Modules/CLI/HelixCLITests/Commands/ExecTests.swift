import Foundation
import HelixModel
import HelixRun
import Testing

@testable import HelixCLI

@Suite("output of exec")
struct ExecTests {
  private let text = ExecText(hosts: ["web-1", "worker-12"])

  private func answer(_ status: Int) -> ParallelExec.Answer {
    ParallelExec.Answer(
      host: "web-1", outcome: .ended(CommandOutput(status: status)), seconds: 0.25)
  }

  private let unreachableAnswer = ParallelExec.Answer(
    host: "web-2", outcome: .unreachable(Diagnostic("cannot connect")), seconds: 1)

  @Test("prefixes every line with the host name, even lines with control characters")
  func prefixesLines() {
    let result = CommandOutput(
      status: 0, output: "one\r\n\n\ttwo \u{1B}[2J\rthree", errors: "alas\n")
    #expect(
      text.output(result, of: "web-1")
        == "web-1     | one\nweb-1     | \nweb-1     | \ttwo \\u{1b}[2J\\u{d}three\n")
    #expect(text.errors(result, of: "worker-12") == "worker-12 | alas\n")
  }

  @Test("a command without output prints only its nonzero exit status and any truncation notice")
  func failureNotices() {
    #expect(text.output(CommandOutput(status: 0), of: "web-1").isEmpty)
    #expect(text.errors(CommandOutput(status: 0), of: "web-1").isEmpty)
    #expect(
      text.errors(CommandOutput(status: 3, isTruncated: true), of: "worker-12")
        == "worker-12 | the output was truncated\nworker-12 | exit status 3\n")
  }

  @Test("colours do not change the text")
  func coloursPreserveText() {
    let coloured = ExecText(hosts: ["web-1", "worker-12"], output: .coloured, errors: .coloured)
    let result = CommandOutput(status: 1, output: "one\n", errors: "two\n", isTruncated: true)
    for (plain, painted) in [
      (text.output(result, of: "web-1"), coloured.output(result, of: "web-1")),
      (text.errors(result, of: "web-1"), coloured.errors(result, of: "web-1")),
    ] {
      #expect(painted != plain)
      #expect(painted.replacing(/\u{1B}\[[0-9;]*m/, with: "") == plain)
    }
  }

  @Test(
    "exits with the highest host exit status, or 255 if a host is unreachable",
    arguments: [
      ([0, 0], false, 0), ([1, 130, 2], false, 130), ([0], true, 255), ([7], true, 255),
    ])
  func highestStatus(statuses: [Int], hasUnreachableHost: Bool, expected: Int32) {
    var tally = ExecTally(hosts: statuses.count + (hasUnreachableHost ? 1 : 0))
    for status in statuses { tally.count(answer(status)) }
    if hasUnreachableHost { tally.count(unreachableAnswer) }
    #expect(tally.status == expected)
  }

  @Test("exits with 130 if a host did not finish, and counts all hosts in the summary")
  func interrupted() {
    var tally = ExecTally(hosts: 5)
    for status in [0, 0, 9] { tally.count(answer(status)) }
    tally.count(unreachableAnswer)
    #expect(tally.status == 130)
    #expect(
      text.summary(tally, seconds: 1.6)
        == "Exec: 2 done, 1 failed, 1 unreachable, 1 interrupted in 2 s.\n")
  }

  @Test("--json prints one line per host with the full output")
  func json() throws {
    let result = CommandOutput(status: 2, output: "a\n\u{1B}/", errors: "b", isTruncated: true)
    let line = ExecLine(ParallelExec.Answer(host: "web-1", outcome: .ended(result), seconds: 0.25))
    #expect(
      String(decoding: try line.jsonLine(), as: UTF8.self)
        == #"{"host":"web-1","seconds":0.25,"status":2,"stderr":"b","stdout":"a\n\u001b/","#
        + #""truncated":true}"# + "\n")
    #expect(
      String(decoding: try ExecLine(unreachableAnswer).jsonLine(), as: UTF8.self)
        == #"{"host":"web-2","seconds":1,"unreachable":{"severity":"error","#
        + #""summary":"cannot connect"}}"# + "\n")
  }
}
