import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "certificates and pinned keys on a real sshd", .tags(.live), .serialized,
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(5)))
struct LiveCertificateTests {
  let folder: ScratchFolder
  let server: SSHServer
  let harness: LoginHarness

  init() async throws {
    (folder, server) = try await runBlocking {
      let folder = try ScratchFolder()
      let authority = try makeKey(in: folder, "ca")
      return (folder, try SSHServer(config: ["TrustedUserCAKeys \(authority).pub"]))
    }
    harness = LoginHarness(server)
    try server.folder.write("", to: "authorized_keys")
  }

  /// Creates a key and its `-cert.pub` certificate, and returns the key's path.
  private func makeCertifiedKey(
    _ name: String, _ type: String, validity: String = "+1h", bits: String = "256"
  ) async throws -> String {
    let key = server.folder.file(name)
    try await runBlocking { [folder] in
      try runLocally("/usr/bin/ssh-keygen", "-q", "-t", type, "-b", bits, "-N", "", "-f", key)
      try runLocally(
        "/usr/bin/ssh-keygen", "-q", "-s", folder.file("ca"), "-I", "of \(name)", "-n",
        NSUserName(), "-V", validity, key + ".pub")
    }
    return key
  }

  @Test(
    "logs in with an ECDSA certificate from a -cert.pub file, an agent or CertificateFile",
    arguments: ["256", "384", "521"])
  func ecdsa(bits: String) async throws {
    let key = try await makeCertifiedKey("user-ca", "ecdsa", bits: bits)
    #expect(try await harness.logIn(key: key) == "in\n")
    let agent = try LocalAgent(in: server.folder)
    try agent.add(key)
    #expect(try await harness.logIn(harness.settings { $0.agentSocket = agent.socket }) == "in\n")
    // Use a certificate at another path, with the private key only in the agent.
    let other = folder.file("elsewhere.pub")
    try FileManager.default.moveItem(atPath: key + "-cert.pub", toPath: other)
    try runLocally(
      "/usr/bin/env", "SSH_AUTH_SOCK=\(agent.socket)", "/usr/bin/ssh-add", "-q", "-D")
    try agent.add(key)
    let named = try harness.settings {
      $0.agentSocket = agent.socket
      $0.certificateFiles = [other]
    }
    #expect(try await harness.logIn(named) == "in\n")
  }

  @Test("reports that a rejected certificate has expired")
  func expiredCertificate() async throws {
    let key = try await makeCertifiedKey("late", "ecdsa", validity: "20200101:20210101")
    let error = try await harness.loginError(harness.settings { $0.identityFiles = [key] })
    guard case .loginRefused(let attempts) = error else {
      Issue.record("\(String(describing: error))")
      return
    }
    #expect(attempts.refused.count == 2)
    #expect(attempts.refused[1] == "certificate \"of late\" (\(key)-cert.pub, expired)")
  }

  @Test(
    "falls back to OpenSSH for a certificate that libssh2 does not support", .long,
    arguments: ["ed25519", "rsa"])
  func unsupportedCertificate(type: String) async throws {
    let key = try await makeCertifiedKey("beyond", type, bits: "2048")
    var settings = try harness.settings { $0.identityFiles = [key] }
    let (output, fallbackReason) = try await harness.logInWithFallback(settings)
    #expect(output == "in\n")
    guard !SigningKey.isSupported("ssh-\(type)-cert-v01@openssh.com") else {
      #expect(fallbackReason == nil)
      return
    }
    let reason = try #require(fallbackReason)
    #expect(reason.contains("\(key)-cert.pub") && reason.contains("ssh-\(type)-cert-v01"))
    settings.transport = .libssh2
    guard case .loginRefused(let attempts) = try await harness.loginError(settings) else {
      Issue.record("libssh2 was not used")
      return
    }
    #expect(attempts.skipped.contains(reason))
    // No fallback is needed if the plain key is authorized.
    try harness.authorize(key)
    settings.transport = .auto
    #expect(try await harness.logInWithFallback(settings) == ("in\n", nil))
    // A configured certificate is tried before all keys.
    settings.certificateFiles = [key + "-cert.pub"]
    #expect(try await harness.logInWithFallback(settings) == ("in\n", reason))
  }

  @Test("falls back to OpenSSH for a hardware key")
  func hardwareKey() async throws {
    var blob: [UInt8] = []
    for field in ["sk-ssh-ed25519@openssh.com", String(repeating: "k", count: 32), "ssh:"] {
      blob.appendString(field.utf8)
    }
    var container = Array("openssh-key-v1\0".utf8)
    for field in ["none", "none", ""] { container.appendString(field.utf8) }
    container.appendUInt32(1)
    container.appendString(blob)
    container.appendString([UInt8](repeating: 0, count: 64))
    let key = try server.folder.write(
      "-----BEGIN OPENSSH PRIVATE KEY-----\n\(Base64.encode(container))\n"
        + "-----END OPENSSH PRIVATE KEY-----\n", to: "id_sk")
    let settings = try harness.settings { $0.identityFiles = [key] }
    let reason = try #require(try await harness.logInWithFallback(settings).reason)
    #expect(reason.contains(key) && reason.contains("sk-ssh-ed25519@openssh.com"))
  }

  @Test("a pinned key overrides known_hosts unless the key is revoked")
  func pinnedHostKey() async throws {
    let server = try await runBlocking { try SSHServer(hostKeys: ["ed25519", "ecdsa"]) }
    let harness = LoginHarness(server)
    let (shown, other) = (
      HostKey(line: server.publicKey()), HostKey(line: server.publicKey("ecdsa"))
    )
    func settings(_ pin: HostKey, _ known: String) throws -> SSHSettings {
      try harness.settings(knownHosts: server.folder.write(known, to: "known")) {
        $0.identityFiles = [server.userKey]
        $0.pinnedKey = pin
      }
    }
    let name = "[127.0.0.1]:\(server.port)"
    for pin in [shown, other] { #expect(try await harness.logIn(settings(pin, "")) == "in\n") }
    let wrongKey = HostKey(
      line: try String(contentsOfFile: makeKey(in: folder, "x") + ".pub", encoding: .utf8))
    let pins = try settings(wrongKey, "\(name) \(server.publicKey())\n")
    let error = try await harness.loginError(pins)
    #expect(error == .hostKey(.notPinned(shown, name: name, pinned: wrongKey)))
    let diagnostic = error?.diagnostic(pins)
    #expect(diagnostic?.reason?.contains(wrongKey.fingerprint) == true)
    #expect(diagnostic?.reason?.contains(shown.fingerprint) == true)
    #expect(diagnostic?.remedy?.text.contains("inventory") == true)
    let revoked = try settings(shown, "# old\n@revoked * \(server.publicKey())\n")
    #expect(
      try await LoginHarness(server).loginError(revoked)
        == .hostKey(.revoked(shown, at: .init(file: server.folder.file("known"), line: 2))))
  }

  @Test(
    "the auto transport falls back to OpenSSH for a host key that libssh2 cannot verify", .long
  )
  func unverifiableHostKey() async throws {
    let server = try await runBlocking { try SSHServer(hostKeys: ["rsa"]) }
    let harness = LoginHarness(server)
    let key = HostKey(line: server.publicKey("rsa"))
    let name = "[127.0.0.1]:\(server.port)"
    let authority = "@cert-authority * \(server.publicKey("rsa"))\n"
    for (known, pin) in [
      (authority, nil), ("\(name) \(server.publicKey("rsa"))\n", nil), ("", key),
    ] {
      var settings = try harness.settings(knownHosts: server.folder.write(known, to: "known")) {
        $0.identityFiles = [server.userKey]
        $0.pinnedKey = pin
      }
      if known != authority, Algorithms.verifiesRSAHostKeys {
        #expect(try await harness.logInWithFallback(settings) == ("in\n", nil))
        continue
      }
      let reason = try #require(try await harness.logInWithFallback(settings).reason)
      #expect(reason.contains(name))
      settings.transport = .libssh2
      guard case .hostKey(let problem) = try await harness.loginError(settings) else {
        Issue.record("libssh2 was not used")
        continue
      }
      #expect(problem.message(settings).remedy?.text.contains("remove transport: libssh2") == true)
    }
  }
}
