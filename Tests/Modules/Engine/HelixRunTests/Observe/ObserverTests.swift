import HelixModel
import HelixPlan
import Synchronization
import Testing

@testable import HelixRun

@Suite("gathering facts from hosts")
struct ObserverTests {
  private let log = EventLog()

  private func observe(
    _ hosts: [HostName], shells: [any Shell], local: any Shell = ScriptedShell(.controller)
  ) async throws -> Observation {
    let observer = Observer(
      shells: HostShells(
        hosts: hosts.filter { $0 != .controller }.map { host($0) },
        remote: ScriptedProvider(shells), local: local),
      key: SecretValue("secret-key"), clock: ManualClock(), events: log)
    let requests = [
      FactRequest(id: FactID("one"), command: "echo 1"),
      FactRequest(id: FactID("two"), command: "echo 2; exit 4"),
    ]
    return try await observer.observe(
      Dictionary(uniqueKeysWithValues: hosts.map { ($0, requests) }))
  }

  @Test("gathers all facts of a host in one round trip")
  func oneRoundTrip() async throws {
    let shell = SpyShell("web-1")
    let observation = try await observe(["web-1"], shells: [shell])
    #expect(observation.answer(FactID("one"), on: "web-1")?.output == "1\n")
    #expect(observation.answer(FactID("two"), on: "web-1")?.status == 4)
    #expect(shell.commands.map(\.line) == ["sh -s"])
    #expect(shell.commands.map(\.become) == [.root])
    #expect(shell.commands.map(\.effect) == [.query])
  }

  @Test(
    "gathers the local machine's facts through the local shell, as the user who runs helix-infra")
  func controller() async throws {
    let local = SpyShell(.controller)
    let observation = try await observe([.controller], shells: [], local: local)
    #expect(observation.answer(FactID("one"), on: .controller)?.output == "1\n")
    #expect(local.commands.map(\.become) == [.never])
  }

  private func observe(_ commands: [String], in shell: SpyShell) async throws -> Observation {
    let observer = Observer(
      shells: HostShells(hosts: [host("web-1")], remote: ScriptedProvider([shell])),
      key: SecretValue("secret-key"), events: log)
    let requests = commands.enumerated().map {
      FactRequest(id: FactID("\($0)"), command: Script($1))
    }
    return try await observer.observe(["web-1": requests])
  }

  @Test("reads the facts that exceed the limit of one command with the next")
  func manyFacts() async throws {
    let shell = SpyShell("web-1")
    let observation = try await observe((0..<3).map { "yes \($0) | head -c 1500000" }, in: shell)
    let outputs = (0..<3).map { observation.answer(FactID("\($0)"), on: "web-1")?.output }
    #expect(outputs == (0..<3).map { String(repeating: "\($0)\n", count: 750_000) })
    #expect(shell.commands.count == 2)
  }

  @Test("names a fact that exceeds the limit by itself")
  func endlessFact() async throws {
    let observation = try await observe(["echo well", "yes", "echo late"], in: SpyShell("web-1"))
    #expect(
      observation.unreachableReason(of: "web-1")?.reason
        == "the limit was reached while reading the fact 1")
  }

  @Test("reports an unreachable host and still queries the remaining hosts")
  func unreachableHost() async throws {
    let observation = try await observe(["web-1", "web-2"], shells: [SpyShell("web-1")])
    #expect(observation.unreachableReason(of: "web-1") == nil)
    let diagnostic = observation.unreachableReason(of: "web-2")
    #expect(diagnostic?.summary == "cannot connect to web-2")
    #expect(diagnostic?.place == .host("web-2", address: "10.0.0.7"))
    #expect(log.events.count == 4)
  }

  @Test(
    "sends the fingerprint key to a non-root user only if a fact needs it",
    arguments: [false, true])
  func keyOfOtherUser(takesFingerprint: Bool) async throws {
    let shell = SpyShell(
      "web-1",
      modifyCommand: { command in
        var command = command
        command.become = .never
        return command
      })
    let observer = Observer(
      shells: HostShells(hosts: [host("web-1")], remote: ScriptedProvider([shell])),
      key: SecretValue("secret-key"), clock: ManualClock(), events: log)
    let request = FactRequest(
      id: FactID("one"),
      command: Script(takesFingerprint ? "helix_fingerprint </dev/null" : "echo 1")
    ).optional(as: .user("app"))
    let observation = try await observer.observe(["web-1": [request]])
    #expect(observation.answer(request.id, on: "web-1")?.status == 0)
    #expect(shell.commands.map { $0.lineAndStdin.contains("secret-key") } == [takesFingerprint])
  }

  @Test("redacts the fingerprint key if the shell echoes the script")
  func keyInErrorOutput() async throws {
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "sh -s",
          { CommandOutput(status: 2, errors: "syntax error near `\($0.lineAndStdin.prefix(90))'") }
        )
      ])
    let observation = try await observe(["web-1"], shells: [shell])
    let diagnostic = try #require(observation.unreachableReason(of: "web-1"))
    #expect("\(diagnostic)".contains("HELIX_KEY"))
    #expect(!"\(diagnostic)".contains("secret-key"))
    #expect(!"\(log.events)".contains("secret-key"))
  }

  @Test("a timeout names the slow fact, and the host counts as up")
  func slowFact() async throws {
    let observer = Observer(
      shells: HostShells(hosts: [host("web-1")], remote: ScriptedProvider([SpyShell("web-1")])),
      key: SecretValue("secret-key"), timeout: .seconds(10), clock: ManualClock(), events: log)
    let requests = ["a", "b"].map {
      FactRequest(id: FactID($0), command: Script($0), batchScript: "exec sleep 600")
    }
    let error = try await observer.observe(["web-1": requests]).unreachableReason(of: "web-1")
    #expect(error?.summary == "timed out after 10 s reading the fact a and 1 more of its type")
    #expect(error?.isHostUp == true)
  }

  @Test("queries all hosts concurrently", .timeLimit(.minutes(1)))
  func allAtOnce() async throws {
    let barrier = Barrier(of: 25)
    let hosts = (1...25).map { HostName("web-\($0)") }
    let shells = hosts.map { name in
      ScriptedShell(
        name,
        [
          (
            "sh -s",
            { _ in
              await barrier.arriveAndWait()
              return CommandOutput(status: 0)
            }
          )
        ])
    }
    let observation = try await observe(hosts, shells: shells)
    #expect(observation.hosts.count == 25)
  }

  @Test("reports no host errors when cancelled")
  func taskCancellation() async throws {
    let clock = ManualClock()
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "sh -s",
          { _ in
            try await clock.sleep(for: .seconds(1))
            return CommandOutput(status: 0)
          }
        )
      ])
    let task = Task { try await observe(["web-1"], shells: [shell]) }
    await clock.waitForSleepers(1)
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
    #expect(log.events.count == 1)
  }
}
