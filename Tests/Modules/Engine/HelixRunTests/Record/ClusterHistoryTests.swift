import TestSupport
import Glibc
import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

@Suite("the run history stored on the servers")
final class ClusterHistoryTests {
  private let scratch: ScratchFolder
  private let servers: [FakeHost]
  private let clock: ManualClock = ManualClock()

  init() throws {
    let scratch = try ScratchFolder()
    servers = [try FakeHost("a", in: scratch), try FakeHost("b", in: scratch)]
    self.scratch = scratch
    for server in servers {
      mkdir("\(server.folder)/state", 0o700)
      try server.writeFile("", in: "state/k3s")
    }
  }

  /// The marker file, which `FakeHost` redirects into the scratch directory.
  private static let marker: String = "/var/lib/helix-infra/k3s"

  private var history: ClusterHistory {
    ClusterHistory(servers: servers.map(\.host), shells: shells(of: servers), clock: clock)
  }

  private func phaseEvents(user: String = "alice", hosts: [String] = ["a"], detail: String = "")
    -> [Event]
  {
    let change = RunOverview.Item(.update, "file", detail: detail, hosts: hosts)
    let overview = RunOverview(
      arguments: "", git: nil, changes: Array(repeating: change, count: 40))
    return [
      .runStarted(
        .init(changes: [:], steps: 1, parallelism: 1, user: user, hosts: hosts, overview: overview)),
      .runEnded(.init(verdict: .done, steps: [:], seconds: 2)),
    ]
  }

  private func store(_ id: String, _ events: [Event]) async {
    await history.store(
      RunExcerpt(started: id, events: events), id: id, marker: Self.marker, timeout: .seconds(3)
    ) {
      $0.replacing("hunter2-hunter2", with: "x")
    }
  }

  @Test("reading the history merges all servers' copies, even if some copies are incomplete")
  func mergesHistories() async throws {
    let user = "bob'\n$(exit 1) \\n %s"
    await store("1", phaseEvents())
    servers[0].isDisconnected = true
    await store("1", phaseEvents() + phaseEvents())
    (servers[0].isDisconnected, servers[1].isDisconnected) = (false, true)
    await store("2", phaseEvents(user: user))
    #expect(await history.read().problems.map(\.severity) == [.warning])
    servers[1].isDisconnected = false
    let runs = try #require(await history.read().runs)
    #expect(runs.map(\.start?.user) == ["alice", user])
    #expect(runs.map(\.start?.overview?.changeCount) == [80, 40])
    #expect(servers[1].text(of: "state/history")?.split(separator: "\n").count == 1)
  }

  @Test(
    "prefers a run's final summary over an interim summary", arguments: [0, 1])
  func finalResult(unreachable: Int) async throws {
    let events = [
      phaseEvents()[0], .runEnded(.init(verdict: .done, steps: [:], seconds: 2, isPhase: true)),
    ]
    await store("1", events)
    #expect(await history.read().runs?.map(\.end) == [nil])
    servers[unreachable].isDisconnected = true
    await store("1", events + [.runEnded(.init(verdict: .failed, steps: [:], seconds: 0))])
    servers[unreachable].isDisconnected = false
    #expect(await history.read().runs?.map(\.end?.verdict) == [.failed])
  }

  @Test("keeps the summaries of runs that end at the same time")
  func concurrentRuns() async {
    let (history, events) = (history, phaseEvents())
    let ids = (10..<30).map { "\($0)" }
    await withTaskGroup { group in
      for id in ids {
        group.addTask {
          await history.store(
            RunExcerpt(started: id, events: events), id: id, marker: Self.marker,
            timeout: .seconds(3)
          ) { $0 }
        }
      }
    }
    for server in servers {
      #expect(server.text(of: "state/history")?.split(separator: "\n").count == ids.count)
    }
  }

  @Test("distinguishes an empty history from unreachable servers")
  func unreachableServers() async {
    #expect(await history.read().runs == [])
    for server in servers { server.isDisconnected = true }
    let reading = await history.read()
    #expect(reading.runs == nil && reading.problems.map(\.severity) == [.error, .error])
  }

  @Test("stores a redacted, size-limited history readable only by its owner")
  func sizeLimits() async throws {
    try servers[0].writeFile(String(repeating: "damaged\n", count: 300), in: "state/history")
    let line = String(repeating: ".", count: 390) + "hunter2-hunter2"
    let why = Diagnostic("no", evidence: .init(command: "", status: 1, lastLines: [line]))
    let step = StepID(ResourceAddress(host: "a", kind: "k"), "s")
    await store(
      "1",
      phaseEvents(
        hosts: (1...2000).map { "worker-\($0)" }, detail: String(repeating: "é", count: 999))
        + [.stepEnded(.init(step: step, outcome: .failed(why), seconds: 1))])
    let lines = try #require(servers[0].text(of: "state/history")).split(separator: "\n")
    #expect(lines.count == ClusterHistory.maxRuns)
    #expect(
      lines.allSatisfy { $0.utf8.count <= ClusterHistory.maxBytes + 2 && !$0.contains("hunter") })
    var status = stat()
    stat("\(servers[0].folder)/state/history", &status)
    #expect(status.st_mode & 0o777 == 0o600)
    let reading = await history.read()
    #expect(reading.runs?.map(\.failures.count) == [1] && reading.problems.count == 1)
  }

  @Test("deletes the run history from a server on which k3s was uninstalled")
  func uninstalledServer() async {
    await store("1", phaseEvents())
    unlink("\(servers[0].folder)/state/k3s")
    await store("2", phaseEvents())
    #expect(servers[0].text(of: "state/history") == nil)
    #expect(await history.read().runs?.map(\.started) == ["1", "2"])
  }

  @Test("storing the run history does not block on an unresponsive server", .timeLimit(.minutes(5)))
  func hangingServer() async {
    for server in servers { server.isHanging = true }
    let advancing = Task { [clock] in
      await clock.waitForSleepers(1)
      clock.advance(by: .seconds(3))
    }
    await store("1", phaseEvents())
    await advancing.value
  }

  @Test(
    "selects the output line that most likely explains a failure",
    arguments: [
      (81, ["level=fatal msg=bad", "level=info", "failed while waiting"], 0),
      (81, ["watching canary", "check \"web\" failed", "> Error: 503"], 1),
      (81, ["level=error", "pod a/b was evicted", "restored the SQLite datastore from s"], 1),
      (84, ["failed while waiting", "to restore the snapshot: …"], 0),
    ])
  func cause(status: Int, lines: [String], index: Int) {
    #expect(
      Diagnostic.Evidence(command: "", status: status, lastLines: lines).likelyCause == lines[index]
    )
  }
}
