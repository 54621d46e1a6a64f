import Foundation
import HelixApp
import HelixModel
import HelixRun
import Synchronization
import TestSupport
import Testing

@testable import HelixCLI
@testable import HelixStatus

@Suite("logs")
struct LogsTests {
  /// The output of journal-page.sh on Debian 13 (systemd 257), for a service that fails to start.
  private func recordedJournal() throws -> String {
    try String(
      contentsOf: repository.appending(
        path: "Tests/Modules/CLI/HelixCLITests/Fixtures/logs/failed-start.txt"),
      encoding: .utf8)
  }

  @Test("prints every line with its host, time and source, and escapes control characters")
  func rendering() throws {
    let lines = JournalPage(try recordedJournal()).entries.flatMap { $0.lines() }
    let text = ExecText(hosts: ["a", "bb"]).output(lines: lines, of: "a")
    #expect(
      text == #"""
        a  | 2026-12-27T11:00:15.737Z systemd[1]: Started k3s.service.
        a  | 2026-12-27T11:00:15.928Z k3s[335]: clear \u{1b}[2J \#u{FFFD} end
        a  | 2026-12-27T11:00:16.518Z k3s[338]: first
        a  | 2026-12-27T11:00:16.518Z k3s[338]: second
        a  | 2026-12-27T11:00:16.903Z k3s[335]: level=fatal msg="the cause"
        a  | 2026-12-27T11:00:17.113Z systemd[1]: k3s.service: Main process exited, code=exited, status=1/FAILURE
        a  | 2026-12-27T11:00:17.114Z systemd[1]: k3s.service: Failed with result 'exit-code'.

        """#, "\(text)")
  }

  @Test("redacts a message before it is split into lines")
  func redaction() throws {
    let entry = JournalPage(try recordedJournal()).entries[2]
    var redactor = JournalRedactor(
      TextRedactor(values: [(name: "x", value: SecretValue("first\nsecond"))]))
    let lines = JournalEntry.redactedLines(of: [(host: "a", entry: entry)], &redactor)
    #expect(lines == [["2026-12-27T11:00:16.518Z k3s[338]: ‹secret x›"]])
  }

  @Test(
    "redacts a secret spanning several entries, even if another host's entries are interleaved",
    arguments: 1...6)
  func redactionAcrossEntries(batchSize: Int) {
    let messages: [(host: HostName, text: String)] = [
      ("a", "EnvVar{Name:A,Value:§"), ("b", "other"), ("a", "§"), ("a", ""),
      ("a", "§,ValueFrom:nil,}"), ("a", "next"),
    ]
    var entries: [(host: HostName, entry: JournalEntry)] = []
    var expected: [[String]] = []
    for (host, text) in messages {
      let json = #"{"__CURSOR":"c","__REALTIME_TIMESTAMP":"0","MESSAGE":"\#(text)"}"#
      entries.append((host, JournalPage(json.replacing("§", with: "canary")).entries[0]))
      expected.append(JournalPage(json.replacing("§", with: "‹redacted›")).entries[0].lines())
    }
    var redactor = JournalRedactor(TextRedactor(values: []))
    let lines = stride(from: 0, to: entries.count, by: batchSize).flatMap { start in
      JournalEntry.redactedLines(of: Array(entries[start...].prefix(batchSize)), &redactor)
    }
    #expect(lines == expected)
  }

  @Test("skips a journal entry truncated by the output size limit")
  func truncatedEntry() throws {
    #expect(JournalPage(String(try recordedJournal().dropLast(20))).entries.count == 5)
  }

  @Test(
    "converts --since durations and timestamps to journalctl syntax",
    arguments: [
      ("10m", "-600s"), ("1d2h", "-93600s"), ("2 hours ago", "2 hours ago"),
      ("2026-12-27T11:00:15.737Z", "2026-12-27 11:00:15.737"), ("'; $(id) `id`", "'; $(id) `id`"),
    ])
  func convertsSinceArgument(given: String, expected: String) throws {
    let inputs = JournalQuery(since: given).script.split(separator: "\n").prefix(2)
    let ran = try run(script: inputs.joined(separator: "\n") + "\nprintf %s \"$since\"")
    #expect(ran.output == expected, "\(ran.all)")
  }

  @Test("logs -n 0 --follow starts at the host's current time")
  func followsFromHostTime() {
    let next = JournalQuery(lines: 0).nextQuery(after: JournalPage("now 1798369219\n"))
    #expect(next == JournalQuery(since: "@1798369219"))
  }

  @Test("logs -n 0 does not report a host's journal as empty")
  func zeroLines() async throws {
    let hosts = ScriptedJournals(["a": [journalPage([])], "b": [journalPage([], "absent")]])
    #expect(try await hosts.read(JournalQuery(lines: 0)).events == ["b empty false"])
  }

  @Test("merges the journals of several hosts by time, and prints no entry twice")
  func mergesPagesByTime() async throws {
    let hosts = ScriptedJournals([
      "a": [journalPage([1, 2], "more"), journalPage([2, 3, 7], "more"), journalPage([7, 8])],
      "b": [journalPage([4, 6, 5, 9])],
    ])
    let result = try await hosts.read()
    #expect(result.events == ["a 1", "a 2", "a 3", "b 4", "b 6", "b 5", "a 7", "a 8", "b 9"])
    #expect(hosts.cursors.withLock { $0["a"] } == [nil, "c2", "c7"])
    #expect(result.status == 0)
  }

  @Test("reports unreachable hosts and missing journals while showing the remaining logs")
  func reportsHostProblems() async throws {
    let result = try await ScriptedJournals([
      "a": [unreachable], "b": [journalPage([])], "c": [journalPage([], "absent")],
      "d": [journalPage([1])],
    ]).read()
    #expect(result.events == ["a failed", "b empty true", "c empty false", "d 1"])
    #expect(result.status == 255)
    #expect(
      try await ScriptedJournals(["a": [.ended(CommandOutput(status: 1))]]).read().status == 1)
  }

  @Test("--follow resumes after an outage but skips hosts that never responded")
  func followsAcrossOutage() async throws {
    let hosts = ScriptedJournals([
      "a": [
        journalPage([1]), journalPage([1, 2]), unreachable, unreachable, journalPage([2, 3]),
      ], "b": [unreachable],
    ])
    let result = try await hosts.read(followingUntil: "a 3")
    #expect(result.events == ["b failed", "a 1", "a 2", "a failed", "a recovered", "a 3"])
    #expect(hosts.cursors.withLock { $0["a"] } == [nil, "c1", "c2", "c2", "c2"])
    #expect(hosts.cursors.withLock { $0["b"] } == [nil])
  }

  @Test("--follow keeps reading other hosts when one host hangs")
  func hangingHost() async throws {
    let hosts = ScriptedJournals([
      "a": [journalPage([1])], "b": [journalPage([2]), journalPage([2]), journalPage([2, 3])],
    ])
    #expect(try await hosts.read(followingUntil: "b 3").events == ["a 1", "b 2", "b 3"])
  }

  private let unreachable = ParallelExec.Outcome.unreachable(Diagnostic("cannot connect"))

  private func journalPage(_ times: [Int], _ last: String = "") -> ParallelExec.Outcome {
    let entries = times.map { #"{"__CURSOR":"c\#($0)","__REALTIME_TIMESTAMP":"\#($0)"}"# }
    return .ended(
      CommandOutput(status: 0, output: (["now 0"] + entries + [last]).joined(separator: "\n")))
  }
}

/// Simulated hosts that answer journal queries with the given outcomes in order, and then hang.
private final class ScriptedJournals: Sendable {
  /// The cursor of each query that was answered.
  let cursors = Mutex<[HostName: [String?]]>([:])
  private let outcomes: [HostName: [ParallelExec.Outcome]]

  init(_ outcomes: [HostName: [ParallelExec.Outcome]]) { self.outcomes = outcomes }

  /// Runs a `JournalReader` and returns its events and exit status.
  ///
  /// If `last` is set, the reader follows the journals until that event is reported.
  func read(_ query: JournalQuery = JournalQuery(), followingUntil last: String? = nil) async throws
    -> (events: [String], status: Int32)
  {
    var events: [String] = []
    var reader = JournalReader(
      hosts: outcomes.keys.sorted { $0.rawValue < $1.rawValue }, query: query,
      clock: FastClock(), read: { await self.answer($0, $1) },
      isOutputClosed: { last.map { events.contains($0) } ?? false },
      report: { event in
        switch event {
        case .entries(let entries): events += entries.map { "\($0.host) \($0.entry.time)" }
        case .empty(let host, let isInstalled): events.append("\(host) empty \(isInstalled)")
        case .failed(let answer): events.append("\(answer.host) failed")
        case .recovered(let host): events.append("\(host) recovered")
        }
      })
    try await reader.readExisting()
    if last != nil { try await reader.follow() }
    return (events, reader.status)
  }

  private func answer(_ host: HostName, _ query: JournalQuery) async -> ParallelExec.Answer? {
    let count = cursors.withLock { $0[host]?.count ?? 0 }
    guard let outcome = outcomes[host]?.dropFirst(count).first else {
      try? await Task.sleep(for: .seconds(60))
      return nil
    }
    cursors.withLock { $0[host, default: []].append(query.cursor) }
    return ParallelExec.Answer(host: host, outcome: outcome, seconds: 0)
  }
}

private struct FastClock: RunClock {
  let now = Duration.zero
  let wallTime: Int64 = 0

  func sleep(for duration: Duration) async throws { try await Task.sleep(for: duration / 1000) }
}
