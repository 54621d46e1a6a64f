import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "passwords on a real sshd", .tags(.live), .serialized,
  .enabled(
    if: SSHServer.isAvailable && geteuid() == 0
      && FileManager.default.isExecutableFile(atPath: "/usr/sbin/useradd"),
    "needs sshd, and root to make a user with a password"), .timeLimit(.minutes(5)))
struct LivePasswordTests {
  private static let pamConfig = ["UsePAM yes", "KbdInteractiveAuthentication yes"]
  private static let passwordConfig = ["PasswordAuthentication yes"]

  let user: TemporaryUser

  init() async throws { user = try await runBlocking { try TemporaryUser() } }

  private func makeHarness(_ config: [String]) async throws -> LoginHarness {
    let server = try await runBlocking { try SSHServer(config: config) }
    // Make authorized_keys readable, because sshd reads the file as the login user.
    chmod(server.folder.path, 0o711)
    chmod(server.folder.file("authorized_keys"), 0o644)
    return LoginHarness(server)
  }

  private func settings(
    _ harness: LoginHarness, password: String?, _ change: (inout SSHSettings) -> Void = { _ in }
  ) throws -> SSHSettings {
    try harness.settings {
      $0.user = user.name
      $0.password = password.map { SecretValue($0) }
      change(&$0)
    }
  }

  @Test(
    "logs in with password or keyboard-interactive authentication",
    arguments: [Self.passwordConfig, Self.pamConfig, Self.pamConfig + Self.passwordConfig])
  func correctPassword(config: [String]) async throws {
    let harness = try await makeHarness(config)
    #expect(try await harness.logIn(settings(harness, password: user.password)) == "in\n")
  }

  @Test("reports a wrong password without revealing it")
  func wrongPassword() async throws {
    for config in [Self.passwordConfig, Self.pamConfig] {
      let harness = try await makeHarness(config)
      let settings = try settings(harness, password: "not-the-Secret") {
        $0.identityFiles = [harness.server.userKey]
        $0.user = user.name
      }
      try harness.server.folder.write("", to: "authorized_keys")
      guard let error = try await harness.loginError(settings),
        case .loginRefused(let attempts) = error
      else {
        Issue.record("the login was not refused")
        continue
      }
      #expect(attempts.refused.last == "the password")
      #expect(attempts.refused.first?.contains(harness.server.userKey) == true)
      let diagnostic = error.diagnostic(settings)
      #expect(diagnostic.remedy == "correct the password or ansible_user")
      #expect(!"\(diagnostic) \(error) \(settings)".contains("not-the-Secret"))
    }
  }

  @Test("suggests --ask-pass when a password is needed but not set")
  func missingPassword() async throws {
    let harness = try await makeHarness(Self.passwordConfig)
    let settings = try settings(harness, password: nil)
    guard let error = try await harness.loginError(settings), case .noKeys(let attempts) = error
    else {
      Issue.record("the login was not refused")
      return
    }
    #expect(attempts.allowedMethods.sorted() == ["password", "publickey"])
    #expect(error.diagnostic(settings).remedy?.text.contains("--ask-pass") == true)
  }

  @Test(
    "completes two authentication methods in the order that the server requires",
    arguments: [
      "publickey,password", "password,publickey", "publickey,keyboard-interactive",
      "keyboard-interactive,publickey",
    ])
  func twoRequiredMethods(methods: String) async throws {
    let harness = try await makeHarness(
      Self.pamConfig + Self.passwordConfig + ["AuthenticationMethods \(methods)"])
    var settings = try settings(harness, password: user.password) {
      $0.identityFiles = [harness.server.userKey]
    }
    #expect(try await harness.logIn(settings) == "in\n")
    // With only one credential, the error lists the accepted credential and the missing method.
    settings.password = nil
    guard case .loginRefused(let attempts) = try await harness.loginError(settings) else {
      if methods.hasSuffix("publickey") { return }
      Issue.record("the login was not refused")
      return
    }
    if methods.hasPrefix("publickey") {
      #expect(attempts.accepted.count == 1 && attempts.refused.isEmpty)
      #expect(attempts.allowedMethods == [String(methods.split(separator: ",")[1])])
    }
    settings.password = SecretValue("wrong")
    guard case .loginRefused(let wrong) = try await harness.loginError(settings) else {
      Issue.record("the login was not refused")
      return
    }
    #expect(wrong.refused == ["the password"])
  }

  @Test("logs in to a server that requires two keys")
  func twoKeys() async throws {
    let harness = try await makeHarness(["AuthenticationMethods publickey,publickey"])
    let folder = harness.server.folder
    let second = try makeKey(in: folder, "second", type: "ecdsa")
    try folder.write(
      folder.text(of: "user.pub") + folder.text(of: "second.pub"), to: "authorized_keys",
      mode: 0o644)
    let settings = try settings(harness, password: nil) {
      $0.identityFiles = [harness.server.userKey, second]
    }
    #expect(try await harness.logIn(settings) == "in\n")
  }

  @Test("tries only the configured authentication methods, in order")
  func methodOrder() async throws {
    let harness = try await makeHarness(Self.passwordConfig)
    let settings = try settings(harness, password: user.password) {
      $0.identityFiles = [harness.server.userKey]
      $0.methods = [.password, .publicKey]
    }
    #expect(try await harness.logIn(settings) == "in\n")
    #expect(
      await eventually { harness.server.log.contains("Accepted password for \(user.name)") })
    var keys = settings
    keys.methods = [.keyboardInteractive]
    guard case .noKeys? = try await harness.loginError(keys) else {
      Issue.record("a method that is not configured was tried")
      return
    }
  }

  @Test("reports an expired password")
  func expiredPassword() async throws {
    try runLocally("/usr/bin/chage", "-d", "0", user.name)
    let harness = try await makeHarness(Self.pamConfig)
    let settings = try settings(harness, password: user.password)
    #expect(try await harness.loginError(settings) == .passwordExpired)
  }

  @Test("sends the password only for the first password prompt")
  func answersOnlyFirstPrompt() {
    let keyboardInteractive = KeyboardInteractive(password: SecretValue("x"))
    #expect(keyboardInteractive.answer("Verification code: ", isEchoed: false) == nil)
    #expect(keyboardInteractive.answer("Password: ", isEchoed: true) == nil)
    #expect(keyboardInteractive.refusalReason == "unsupported prompt \"Verification code: \"")
    #expect(keyboardInteractive.answer("(a@b) Password: ", isEchoed: false) == SecretValue("x"))
    #expect(keyboardInteractive.answer("Password: ", isEchoed: false) == nil)
    #expect(!keyboardInteractive.isPasswordExpired)
    #expect(keyboardInteractive.answer("New password: ", isEchoed: false) == nil)
    #expect(keyboardInteractive.isPasswordExpired)
  }
}

/// A temporary local user account that is deleted after the test.
final class TemporaryUser: Sendable {
  let name = "helix-\(UInt32.random(in: 0 ... .max))"
  let password = "Pw-\(UInt64.random(in: 0 ... .max))"

  init() throws {
    try runLocally("/usr/sbin/useradd", "-M", "-N", "-s", "/bin/sh", "-d", "/", name)
    try runLocally(
      "/bin/sh", "-c", "echo '\(name):\(password)' | /usr/sbin/chpasswd")
  }

  deinit { _ = try? runLocally("/usr/sbin/userdel", name) }
}
