import HelixModel
import HelixSystem
import TestSupport
import Testing

@testable import HelixRun

@Suite("sudo passwords on this machine and for Ansible")
struct SudoPasswordsTests {
  private static let escalation = PrivilegeEscalation(
    method: .sudo, user: "root", password: SecretValue("horse"))

  /// Simulates a command on a host where sudo asks for a password, and returns any problem.
  private func runWithSudo(
    _ passwords: SudoPasswords, on host: HostName, check: @escaping SudoPasswords.Check
  ) async throws -> BecomeProblem? {
    let result: Result<Bool, BecomeProblem> = try await passwords.run(
      Self.escalation, on: host, check: check,
      attempt: { $0.withholdsPassword ? .failure(.passwordNeeded) : .success(true) })
    guard case .failure(let problem) = result else { return nil }
    return problem
  }

  @Test("a lost connection during the password check does not block other hosts")
  func lostHost() async throws {
    let passwords = SudoPasswords()
    await #expect(throws: Diagnostic.self) {
      try await runWithSudo(passwords, on: "a") { throw Diagnostic("lost the connection") }
    }
    #expect(try await runWithSudo(passwords, on: "b") { nil } == nil)
  }

  @Test("prevents Ansible from using a rejected sudo password")
  func ansible() async throws {
    let passwords = SudoPasswords()
    let hosts = zip(["a", "b", "c"] as [HostName], ["horse", "horse", "other"]).map {
      var machine = host($0)
      machine.connection.becomeMethod.password = SecretValue($1)
      return machine
    }
    let shells = HostShells(
      hosts: hosts, remote: ScriptedProvider([]),
      ansible: ExtraEnvironment(files: [HostShells.becomePasswordFile: SecretValue("horse")]),
      sudoPasswords: passwords)
    #expect(try await runWithSudo(passwords, on: "a") { .passwordRefused } == .passwordRefused)
    await shells.checkSudoPasswords(on: ["b", "c"])
    let output = try await shells.shell(to: .ansible).run(
      Command(#"echo "${ANSIBLE_BECOME_PASSWORD_FILE-none}:$HELIX_WITHOUT_SUDO""#, become: .never))
    #expect(output.output == "none:a b\n")
  }

  @Test("the local password check never sends end-of-file to sudo", arguments: [false, true])
  func localCheck(withholds: Bool) async throws {
    let folder = try ScratchFolder()
    try folder.write("", to: "failures")
    try folder.program(
      """
      #!/bin/sh
      for try in 1 2 3; do printf %s "$3" >&2; read -r word; echo >>\(folder.file("failures")); done
      """, "sudo")
    var escalation = Self.escalation
    escalation.withholdsPassword = withholds
    let become = LocalBecome(escalation)
    let words = become.passwordCheck.arguments.map(shellQuoted).joined(separator: " ")
    let output = try await LocalShell().run(
      Command(
        "PATH=\(folder.path):$PATH \(words)",
        input: .secret(SecretValue(become.passwordCheck.input)), become: .never))
    #expect(become.unwrapOutput(output) == .failure(withholds ? .passwordNeeded : .passwordRefused))
    #expect(folder.text(of: "failures") == (withholds ? "" : "\n"))
  }

  /// Errors recorded from sudo 1.9.16 and sudo-rs 0.2.5.
  ///
  /// The sudo-rs messages prefixed with "sudo: " are based on version 0.2.13.
  private static let failures: [(errors: String, hasPassword: Bool, problem: BecomeProblem)] = [
    ("sudo: interactive authentication is required", false, .passwordNeeded),
    ("sudo-rs: PAM error: Permission denied", false, .passwordNeeded),
    ("sudo-rs: PAM error: Authentication token manipulation error", false, .passwordNeeded),
    ("[sudo: P\n] Password: \nsudo-rs: PAM error: Permission denied", true, .passwordRefused),
    (
      "[sudo: P\n] Password: \nsudo: Authentication failed, try again.\n[sudo: P\n] Password: ",
      true, .passwordRefused
    ),
    ("sudo: Authentication required but not attempted", true, .passwordRefused),
    ("P\nLeider falsch.\nP\n", true, .passwordRefused),
    (
      "sudo-rs: I'm sorry joe. I'm afraid I can't do that", true,
      .notAllowed("sudo-rs: I'm sorry joe. I'm afraid I can't do that")
    ),
    (
      "P\njoe is not in the sudoers file.\nThis incident has been reported to the administrator.",
      true, .notAllowed("joe is not in the sudoers file.")
    ),
    ("[sudo: P\n] Password: ", true, .other("exit status 1")),
  ]

  @Test("classifies sudo and sudo-rs errors, ignoring the password prompt", arguments: failures)
  func classification(errors: String, hasPassword: Bool, problem: BecomeProblem) {
    var escalation = Self.escalation
    if !hasPassword { escalation.password = nil }
    let output = CommandOutput(status: 1, errors: errors.replacing("P\n", with: "password-x:\n"))
    #expect(LocalBecome(escalation, nonce: "x").unwrapOutput(output) == .failure(problem))
  }
}
