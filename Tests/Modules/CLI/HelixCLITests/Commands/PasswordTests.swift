import Foundation
import HelixModel
import HelixSSH
import TestSupport
import Testing

@testable import HelixApp

@Suite("password prompts")
struct PasswordTests {
  /// Returns the given answers in order, and records the prompts.
  private actor ScriptedPrompter: Prompter {
    private(set) var questions: [String] = []
    private var answers: [String]

    init(_ answers: String...) { self.answers = answers }

    func ask(_ question: String) async throws(PromptFailure) -> SecretValue {
      questions.append(question)
      guard !answers.isEmpty else { throw .unavailable }
      return SecretValue(answers.removeFirst())
    }
  }

  private func host(_ name: HostName, login: String? = nil, sudo: String? = nil) -> HelixModel.Host
  {
    HelixModel.Host(
      name: name,
      connection: Connection(
        address: "192.0.2.1", password: login.map { SecretValue($0) },
        becomeMethod: BecomeMethod(password: sudo.map { SecretValue($0) })),
      groups: [], variables: Mapping(),
      location: SourceLocation(file: "inventory/hosts.yaml", line: 1, column: 1))
  }

  private func passwords(
    login: Bool = false, sudo: Bool = false, _ answers: ScriptedPrompter
  ) async throws -> [[SecretValue?]] {
    var options = ConnectionSettings()
    (options.askPass, options.askBecomePass) = (login, sudo)
    return
      try await options
      .addingPasswords(to: [host("web-1"), host("web-2", login: "a", sudo: "b")], asking: answers)
      .map { [$0.connection.password, $0.connection.becomeMethod.password] }
  }

  @Test("uses the prompted passwords for hosts without an inventory password")
  func promptedPasswords() async throws {
    let answers = ScriptedPrompter("x", "y")
    #expect(
      try await passwords(login: true, sudo: true, answers) == [
        [SecretValue("x"), SecretValue("y")], [SecretValue("a"), SecretValue("b")],
      ])
    #expect(
      await answers.questions == [
        "login password: ", "sudo password (defaults to the login password): ",
      ])
  }

  @Test("prompts once for a command that connects several times")
  func repeatedConnections() async throws {
    var options = ConnectionSettings()
    options.askBecomePass = true
    let answers = ScriptedPrompter("first", "second")
    for copy in [options, options] {
      let hosts = try await copy.addingPasswords(to: [host("web-1")], asking: answers)
      #expect(hosts.map(\.connection.becomeMethod.password) == [SecretValue("first")])
    }
  }

  @Test(
    "an empty sudo password defaults to the login password, and an empty login password is unset")
  func emptyPasswords() async throws {
    #expect(
      try await passwords(login: true, sudo: true, ScriptedPrompter("x", "")).first
        == [SecretValue("x"), SecretValue("x")])
    #expect(try await passwords(login: true, ScriptedPrompter("")).first == [nil, nil])
  }

  @Test("does not prompt without --ask-pass or --ask-become-pass")
  func noPrompt() async throws {
    #expect(
      try await passwords(ScriptedPrompter()) == [
        [nil, nil], [SecretValue("a"), SecretValue("b")],
      ])
  }

  @Test("hides the typed password, supports backspace, and restores the terminal")
  func terminal() throws {
    let folder = try makeProject()
    defer { try? FileManager.default.removeItem(at: folder) }
    let ran = try run(
      "python3",
      ExpectScript.arguments(
        typing: "hunterX\u{7F}2\r", at: "login password: ",
        into: [
          helixInfra, "exec", "-k", "--color", "never", "localhost", "--",
          "sleep 1; echo echoed; sleep 1",
        ]),
      in: folder)
    #expect(ran.output.hasSuffix(" 0\n"), "\(ran.all)")
    #expect(ran.output.contains("localhost | echoed"), "\(ran.all)")
    #expect(!ran.output.contains("hunter"), "\(ran.all)")
    #expect(!ran.output.contains("mute"), "\(ran.all)")
  }

  @Test("reports an error if there is no terminal for the prompt")
  func noTerminal() throws {
    let folder = try makeProject()
    defer { try? FileManager.default.removeItem(at: folder) }
    let ran = try run(
      "setsid", ["--wait", helixInfra, "exec", "-k", "localhost", "--", "true"], in: folder)
    #expect(ran.status == 1)
    #expect(
      ran.errors == """
        error: cannot prompt for a password
        why: no terminal is available
        fix: run the command in a terminal, or configure passwordless login and sudo on the hosts

        """)
  }

  /// Creates a project directory with one host in its inventory.
  private func makeProject() throws -> URL {
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-password-\(UUID().uuidString)")
    let inventory = folder.appendingPathComponent("inventory")
    try FileManager.default.createDirectory(at: inventory, withIntermediateDirectories: true)
    try "all: { hosts: { web-1: { ansible_host: 127.0.0.1, ansible_port: 1 } } }\n"
      .write(to: inventory.appendingPathComponent("hosts.yaml"), atomically: true, encoding: .utf8)
    return folder
  }
}
