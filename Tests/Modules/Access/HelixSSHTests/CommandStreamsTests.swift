import HelixModel
import HelixSystem
import Testing

@testable import HelixSSH

@Suite("command streams and sudo prompts")
struct CommandStreamsTests {
  private func makeStreams(password: String?) -> CommandStreams {
    let escalation = PrivilegeEscalation(
      method: .sudo, user: "root", password: password.map { SecretValue($0) })
    return CommandStreams(
      RemoteScript("true", escalation: escalation, nonce: "x"), outputLimit: 1000)
  }

  private func feed(_ text: String, _ take: (UnsafeRawBufferPointer) -> Void) {
    Array(text.utf8).withUnsafeBytes { take($0) }
  }

  @Test("allows writing to stdin immediately when no sudo password is set")
  func withoutPassword() {
    #expect(makeStreams(password: nil).mayWriteInput)
  }

  @Test("answers the sudo prompt once, and sends the command's input only after the command starts")
  func password() {
    var streams = makeStreams(password: "secret")
    #expect(!streams.mayWriteInput)
    #expect(streams.takePassword() == nil)
    feed("We trust you have received the usual lecture\npass") { streams.errors.take($0) }
    #expect(streams.takePassword() == nil)
    feed("word-x:") { streams.errors.take($0) }
    #expect(streams.takePassword() == Array("secret\n".utf8))
    #expect(streams.takePassword() == nil)
    #expect(!streams.mayWriteInput)
    feed("helix-x 42\n") { streams.output.take($0) }
    #expect(streams.mayWriteInput)
    #expect(streams.remotePID == 42)
    #expect(!streams.isPromptUnanswered)
  }

  @Test("does not answer a second sudo prompt, which follows a wrong password")
  func wrongPassword() {
    var streams = makeStreams(password: "secret")
    feed("password-x:") { streams.errors.take($0) }
    _ = streams.takePassword()
    #expect(!streams.isPromptUnanswered)
    feed("Sorry, try again.\npassword-x:") { streams.errors.take($0) }
    #expect(streams.isPromptUnanswered)
    #expect(streams.takePassword() == nil)
    #expect(!streams.mayWriteInput)
  }

  @Test("reports success only if the command's wrapper script prints its end marker")
  func endMarker() throws {
    var streams = makeStreams(password: nil)
    feed("helix-x 42\nout\n") { streams.output.take($0) }
    feed("helix-x\nerr\n") { streams.errors.take($0) }
    #expect(throws: SSHError.missingExitStatus) { try streams.result(status: 0) }
    #expect(try streams.result(status: 3).errors.text == "err\n")
    feed("\nend-x 7\nlate\n") { streams.errors.take($0) }
    let result = try streams.result(status: 0)
    #expect(result.status == 7)
    #expect(result.errors.text == "err\nlate\n")
    #expect(result.output.text == "out\n")
  }

  @Test("the password does not appear in the command line")
  func passwordNotInCommandLine() {
    let streams = makeStreams(password: "hunter2")
    #expect(!streams.script.line.contains("hunter2"))
    #expect(streams.script.line.contains("sudo -S -p \u{2}password-x:\u{4}\u{2} -u root -- sh -c "))
  }

  @Test("runs doas non-interactively even if a password is set")
  func doas() {
    let escalation = PrivilegeEscalation(
      method: .doas, user: "the db", password: SecretValue("secret"))
    let line = RemoteScript("id", escalation: escalation).line
    #expect(line.contains("doas -n -u \u{2}the db\u{2} sh -c "))
    #expect(!line.contains("secret"))
  }

  @Test(
    "classifies the error messages of sudo and doas",
    arguments: zip(
      [
        "sudo: a password is required",
        "sudo: a terminal is required to read the password; either use the -S option",
        "sudo: sorry, you must have a tty to run sudo", "sudo: 1 incorrect password attempt",
        "joe is not in the sudoers file.",
        "Sorry, user joe is not allowed to execute '/bin/sh' as root on n1.",
        "sudo: sh: command not found", "doas: Authorization required",
        "doas: Operation not permitted", "bash: line 1: sudo: command not found",
        "sudo: unable to stat /etc/sudoers",
      ],
      [
        BecomeProblem.passwordNeeded, .passwordNeeded, .terminalNeeded, .passwordRefused,
        .notAllowed("joe is not in the sudoers file."),
        .notAllowed("Sorry, user joe is not allowed to execute '/bin/sh' as root on n1."),
        .shellNotInPath("sudo: sh: command not found"), .passwordNeeded,
        .notAllowed("doas: Operation not permitted"), .notInstalled,
        .other("sudo: unable to stat /etc/sudoers"),
      ]))
  func classifiesErrors(line: String, problem: BecomeProblem) {
    var errors = OutputCollector(marker: "helix-x", limit: 1000)
    feed(line) { errors.take($0) }
    let status = line.hasPrefix("bash") ? 127 : 1
    let escalation = PrivilegeEscalation(
      method: line.hasPrefix("doas") ? .doas : .sudo, user: "root",
      password: problem == .passwordRefused ? SecretValue("wrong") : nil)
    let result = RemoteResult(
      status: status, output: OutputCollector(marker: "helix-x", limit: 1000), errors: errors,
      script: RemoteScript("true", escalation: escalation, nonce: "x"))
    #expect(result.becomeProblem == problem)
  }
}
