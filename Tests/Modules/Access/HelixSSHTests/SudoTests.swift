import HelixModel
import HelixSystem
import TestSupport
import Testing

@testable import HelixSSH

@Suite("sudo over SSH", .tags(.live), .enabled(if: SSHServer.isAvailable, "sshd is not installed"))
struct SudoTests {
  private struct Machine {
    let sudo: FakeSudo
    let server: SSHServer

    init(password: String?, environment: [String] = [], countsNonInteractive: Bool = false) throws {
      sudo = try FakeSudo(password: password, countsNonInteractive: countsNonInteractive)
      server = try SSHServer(environment: [sudo.path] + environment)
    }

    func shell(
      _ name: String, password: String?, _ provider: SSHShellProvider,
      transport: TransportChoice = .auto
    ) async throws -> any Shell {
      var host = try server.host(name, transport: transport)
      host.connection.becomeMethod.password = password.map { SecretValue($0) }
      return try await provider.shell(to: host)
    }
  }

  /// Runs a command and a query on each shell at once; returns the sorted outputs and error summaries.
  private func run(on shells: [any Shell], _ line: String = "cat") async -> [String] {
    await withTaskGroup(of: String.self) { group in
      for shell in shells {
        for effect in [CommandEffect.change, .query] {
          group.addTask {
            let command = Command(line, input: .text("ran"), become: .user("other"), effect: effect)
            do {
              return try await shell.run(command).output
            } catch {
              return (error as? Diagnostic)?.summary ?? "\(error)"
            }
          }
        }
      }
      var results: [String] = []
      for await result in group { results.append(result) }
      return results.sorted()
    }
  }

  @Test(
    "a wrong sudo password causes only one failed attempt across all hosts",
    arguments: TransportChoice.both)
  func wrongPassword(transport: TransportChoice) async throws {
    let machines = try [nil, "right", "right", "right"].map { try Machine(password: $0) }
    let provider = SSHShellProvider(local: machines[0].server.local)
    var shells: [any Shell] = []
    for (number, machine) in machines.enumerated() {
      shells.append(
        try await machine.shell("h\(number)", password: "wrong", provider, transport: transport))
    }
    // Run the NOPASSWD host first: its success must not mark the password as valid.
    #expect(await run(on: [shells[0]]) == ["ran", "ran"])
    for _ in 0..<2 {
      let results = await run(on: shells)
      #expect(results.count { $0 == "ran" } == 2)
      #expect(results.count { $0.hasPrefix("sudo refused the password") } == 2)
      #expect(results.count { $0.hasPrefix("the sudo password was not sent") } == 4)
    }
    #expect(machines.map(\.sudo.failures).sorted() == [0, 0, 0, 1])
    await provider.closeAll()
  }

  @Test(
    "a missing password causes only one failed sudo attempt",
    arguments: TransportChoice.both)
  func missingPassword(transport: TransportChoice) async throws {
    let machine = try Machine(password: "right", countsNonInteractive: true)
    let provider = SSHShellProvider(local: machine.server.local)
    let shell = try await machine.shell("h", password: nil, provider, transport: transport)
    await #expect(throws: Diagnostic.self) {
      try await shell.run(Command(":", become: .user("other")))
    }
    for _ in 0..<2 {
      #expect(await run(on: [shell]).allSatisfy { $0.hasPrefix("sudo requires a password") })
    }
    let passwordless = Command("cat", input: .text("ran"), become: .user("open"))
    #expect(try await shell.run(passwordless).output == "ran")
    #expect(machine.sudo.failures == 1)
    await provider.closeAll()
  }

  @Test("sudo still runs on other hosts after one host rejects the password")
  func differentPasswords() async throws {
    let machines = try ["a", "b", "a", "c"].map { try Machine(password: $0) }
    let provider = SSHShellProvider(local: machines[0].server.local)
    var ran: [Bool] = []
    for (number, password) in ["a", "a", "a", "c"].enumerated() {
      let shell = try await machines[number].shell("h\(number)", password: password, provider)
      ran.append(await run(on: [shell]) == ["ran", "ran"])
    }
    #expect(ran == [true, false, true, true])
    #expect(machines.map(\.sudo.failures) == [0, 1, 0, 0])
    await provider.closeAll()
  }

  @Test("disables translation of sudo's messages without changing the command's locale")
  func locale() async throws {
    for (environment, expected) in [([], "unset unset"), (["LANGUAGE=de:en"], "de:en unset")] {
      let machine = try Machine(password: "right", environment: environment)
      let provider = SSHShellProvider(local: machine.server.local)
      let with = try await machine.shell("with", password: "right", provider)
      let line = #"printf '%s %s' "${LANGUAGE-unset}" "${LC_ALL-unset}""#
      #expect(await run(on: [with], line) == [expected, expected])
      let without = try await machine.shell("without", password: nil, provider)
      #expect(await run(on: [without]).allSatisfy { $0.hasPrefix("sudo requires a password") })
      await provider.closeAll()
    }
  }

  @Test(
    "the error for a connection blocked by PerSourcePenalties does not suggest changing the port"
  )
  func perSourcePenalty() throws {
    let server = try SSHServer()
    let settings = try SSHSettings(server.host(), local: server.local, policy: .strict)
    let diagnostic = SSHError.notSSH(serverMessage: "Not allowed at this time").diagnostic(settings)
    #expect(diagnostic.reason?.contains("PerSourcePenalties") == true)
    #expect(diagnostic.remedy?.text.contains("ansible_port") == false)
  }
}
