import Foundation
import TestSupport
import Testing

@Suite("the summary of scripts/test")
struct TestSummaryTests {
  private let results: ScratchFolder

  init() throws { results = try ScratchFolder() }

  @Test(
    "prints the 20 slowest tests, skips by reason and the totals, and writes the rest to a file")
  func successfulRun() throws {
    let tests = (1...21).map { Self.test("t\($0)", seconds: $0) }
    let skips = [("a", "no lab"), ("b", "long"), ("c", "long")].map(Self.skip)
    let summary = try summarize(parts: "61\t0\tbuild\n5\t0\tsmall\n", tests + skips + [Self.end])

    #expect(summary.status == 0, "\(summary.all)")
    let slowest = (2...21).reversed().map { "\($0).0 s S: t\($0)" }
    let rest = [
      "Skipped tests:", "2 long", "1 no lab",
      "part time passed failed skipped", "build 1:01", "small 0:05 21 0 3", "total 21 0 3",
      "All durations and skipped tests: \(results.file("tests.txt"))",
    ]
    #expect(Self.lines(summary.output) == ["Slowest tests:"] + slowest + rest)
    let omitted = ["1.0 s S: t1", "skipped a (no lab)", "skipped b (long)", "skipped c (long)"]
    #expect(Self.lines(results.text(of: "tests.txt")) == slowest + omitted)
  }

  @Test("reports a failed part, a failed test and a crashed process, and exits with status 1")
  func failedRun() throws {
    try results.write("a lint warning", to: "lint.log")
    let issue = Self.event("issueRecorded", of: "t", message: "1 is not 2")
    let summary = try summarize(parts: "1\t2\tlint\n5\t123\tsmall\n", [issue, Self.test("t")])

    #expect(summary.status == 1, "\(summary.all)")
    let expected = [
      "Failures:", "lint: exit status 2", "a lint warning",
      "small: t (M.S/t()/File.swift)", "1 is not 2",
      "small: the tests of \(results.file("small/S.log")) broke off; they ended with:", "last line",
      "part time passed failed skipped", "lint 0:01 1", "small 0:05 0 2 0", "total 0 3 0",
    ]
    #expect(Array(Self.lines(summary.output).dropFirst(2).dropLast()) == expected)
  }

  /// Summarizes a run in which the part `small` has one process with these events.
  private func summarize(parts: String, _ events: [String]) throws -> ProcessResult {
    try results.write(parts, to: "parts")
    try results.write("", to: "build.log")
    try results.write("", to: "small.log")
    try results.write("last line", to: "small/S.log")
    try results.write(events.joined(separator: "\n"), to: "small/S.jsonl")
    return try run("python3", ["Tests/Support/Runner/summary.py", results.path], in: repository)
  }

  /// Returns the non-empty lines, without the padding of their columns.
  private static func lines(_ text: String) -> [String] {
    text.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
  }

  private static let end = #"{"kind": "event", "payload": {"kind": "runEnded"}}"#

  private static func test(_ name: String, seconds: Int = 0) -> String {
    [declaration(name), event("testStarted", of: name), event("testEnded", of: name, at: seconds)]
      .joined(separator: "\n")
  }

  private static func skip(_ name: String, reason: String) -> String {
    declaration(name) + "\n" + event("testSkipped", of: name, message: "Test skipped: \(reason)")
  }

  private static func declaration(_ name: String) -> String {
    """
    {"kind": "test", "payload": {"kind": "function", "id": "M.S/\(name)()/File.swift", "name": "\(name)"}}
    """
  }

  private static func event(_ kind: String, of name: String, at time: Int = 0, message: String = "")
    -> String
  {
    """
    {"kind": "event", "payload": {"kind": "\(kind)", "testID": "M.S/\(name)()/File.swift", \
    "instant": {"absolute": \(time)}, "messages": [{"text": "\(message)"}]}}
    """
  }
}
