import Foundation
import HelixApp
@testable import HelixCLI
import HelixModel
import HelixPlan
@testable import HelixStatus
import ResourceTestSupport
import TestSupport
import Testing

@Suite("cluster status as text and JSON")
struct StatusTests {
  /// The scenarios with a status.json; the others record how their JSON differs from that of `healthy`.
  private static let wholeDocuments = [
    "healthy", "limited", "one-server", "release-retries", "snapshot-too-old", "sqlite",
  ]

  private struct Problems: Decodable {
    var problems: [Diagnostic]
  }

  @Test(
    "the text, JSON and exit status match the golden files", arguments: StatusCase.all)
  func matchesGoldenFiles(_ fixture: StatusCase) throws {
    let report = try fixture.report()
    let screen = "exit \(report.isHealthy ? 0 : 1)\n" + StatusText().render(report)
    try expectRecorded(screen, at: fixture.folder.appending(path: "screen.txt"))
    if Self.wholeDocuments.contains(fixture.testDescription) {
      let document = String(decoding: try report.jsonDocument(), as: UTF8.self)
      try expectRecorded(document, at: fixture.folder.appending(path: "status.json"))
    } else {
      let lines = try document(of: report).differences(from: document(of: healthyReport()))
      try expectRecorded(
        lines.map { $0 + "\n" }.joined(), at: fixture.folder.appending(path: "json-diff.txt"))
    }
  }

  /// Returns a report's JSON document without its problems, which screen.txt shows.
  private func document(of report: StatusReport) throws -> StatusDocument {
    let json = try report.jsonDocument()
    #expect(try JSONDecoder().decode(Problems.self, from: json).problems == report.problems)
    var members = try JSONDecoder().decode([String: StatusDocument].self, from: json)
    members["problems"] = nil
    return .object(members)
  }

  @Test(
    "reports each failed cluster query or retried HelmChart with the expected message and severity",
    arguments: [
      ("first-api-times-out", "error: 1 pod in kube-system is not ready"),
      ("objects-unreadable", "error: cannot read the cluster's objects"),
      ("pods-unreadable", "error: cannot read the cluster's pods"),
      ("jobs-unreadable", "warning: cannot list all resource types"),
      ("snapshots-unreadable", "warning: cannot list the snapshots in S3"),
      ("installer-retries", "warning: HelmChart shop/web is being retried"),
    ])
  func problem(name: String, expected: String) throws {
    let report = try #require(StatusCase.all.first { $0.testDescription == name }).report()
    #expect(report.problems.map { "\($0.severity): \($0.summary)" } == [expected])
  }

  @Test(
    "reports that there is no snapshot only if every server responds",
    arguments: [("healthy", "none found"), ("two-servers-unreachable", "unknown")])
  func missingSnapshot(name: String, text: String) throws {
    var report = try #require(StatusCase.all.first { $0.testDescription == name }).report()
    report.latestSnapshot = nil
    #expect(StatusText().render(report).contains("snapshot  \(text)"))
  }

  @Test("does not report a lost quorum if servers are unreachable only over SSH")
  func unreachableMajority() throws {
    let fixture = try #require(
      StatusCase.all.first { $0.testDescription == "two-servers-unreachable" })
    let report = try fixture.report()
    #expect(!report.isHealthy && report.etcd?.spare == 1)
    #expect(!StatusText().render(report).contains("lost"))
  }

  @Test("merges warnings from several hosts if they have the same message and fix")
  func equalWarnings() throws {
    var report = try healthyReport()
    report.problems = (1...4).map { number in
      Diagnostic(
        "node-\(number) is slow", remedy: number == 2 ? "replace it" : "wait",
        at: .host(HostName("node-\(number)"), address: nil), severity: .warning)
    }
    let text = StatusText().render(report)
    #expect(text.contains("healthy, 2 warnings\n"))
    #expect(
      text.split(separator: "\n").filter { $0.contains("warning:") } == [
        "node-1: warning: node-1 is slow (also on node-3, node-4)",
        "node-2: warning: node-2 is slow",
      ])
  }

  @Test("finds the status fixtures")
  func casesAreFound() { #expect(StatusCase.all.count >= 23) }

  @Test(
    "every JSON status document matches its schema",
    .enabled(if: JSONSchemaOracle.isInstalled, "Python's jsonschema is not installed"))
  func schema() throws {
    let scratch = try ScratchFolder()
    defer { withExtendedLifetime(scratch) {} }
    let documents = try StatusCase.all.map { fixture in
      let file = URL(filePath: scratch.file("\(fixture.testDescription).json"))
      try fixture.report().jsonDocument().write(to: file)
      return file
    }
    let checked = try JSONSchemaOracle.check(documents, against: OutputSchemas.status)
    #expect(checked.status == 0, "\(checked.all)")
  }

  @Test("colours do not change the text", arguments: StatusCase.all)
  func coloursDoNotChangeText(_ fixture: StatusCase) throws {
    let report = try fixture.report()
    let coloured = StatusText(style: .coloured).render(report)
    #expect(coloured.replacing(/\u{1B}\[[0-9;]*m/, with: "") == StatusText().render(report))
  }

  @Test("keeps the cluster and node rows within 80 columns", arguments: StatusCase.all)
  func width(_ fixture: StatusCase) throws {
    let report = try fixture.report()
    // Skip fixtures with version differences or long node names, which may exceed 80 columns.
    guard report.nodes.allSatisfy({ $0.version == report.release && $0.name.count < 10 }) else {
      return
    }
    let lines = StatusText().render(report).split(separator: "\n")
    #expect(lines.filter { $0.hasPrefix("  ") && $0.count > 80 } == [])
  }

  @Test("control characters in names of hosts and pods are escaped")
  func escapesControlCharacters() throws {
    var report = try healthyReport()
    report.nodes[0].name = "a\u{1B}[2J"
    report.pods = .init(
      notReady: 1,
      unreadyPods: [
        .init(
          namespace: "x", name: "y\u{1B}[2J", ready: "0/1", reason: "Error", node: nil,
          isRecent: false)
      ])
    let text = StatusText().render(report)
    #expect(!text.contains("\u{1B}"))
    #expect(text.contains("y\\u{1b}[2J"))
  }

  @Test("lists only the agents with problems in a large cluster")
  func manyAgents() throws {
    var report = try healthyReport()
    let agent = try #require(report.nodes.last)
    for number in 5...100 {
      var more = agent
      more.name = "worker-\(number)"
      more.ready = number != 77
      report.nodes.append(more)
    }
    let text = StatusText().render(report)
    #expect(text.contains("worker-77"))
    #expect(!text.contains("worker-78"))
    #expect(text.contains("  and 99 more nodes, all ready\n"))
  }

  @Test("reports a lock as stale if the local process holding it has exited")
  func reportsStaleLock() throws {
    let held = try #require(StatusCase.all.first { $0.testDescription == "lock-held" })
    #expect(try held.report().lock?.state == .live)
    let report = try held.report(hasEnded: { $0.run.user == "alice" })
    #expect(report.lock?.state == .gone)
    #expect(
      StatusText().render(report).contains(
        "  lock      stale: held by alice on laptop (apply, process 4711), whose process has exited\n"
      )
    )
  }

  @Test("reports the lock as free only if a majority of servers confirms it")
  func unknownLock() throws {
    #expect(try healthyReport().lock == .init(state: .free, copies: 3))
    let down = try #require(
      StatusCase.all.first { $0.testDescription == "two-servers-unreachable" })
    #expect(try down.report().lock == nil)
  }

  private func healthyReport() throws -> StatusReport {
    try #require(StatusCase.all.first { $0.testDescription == "healthy" }).report()
  }
}
