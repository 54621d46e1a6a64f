import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "OpenSSH fallback", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct OpenSSHFallbackTests {
  /// Runs a command on a host, and returns its output and the connection events.
  private func runCommand(
    _ server: SSHServer, _ host: HelixModel.Host, _ command: String = "echo in",
    policy: HostKeyPolicy = .strict
  ) async throws -> (output: String, events: EventLog) {
    let events = EventLog()
    let provider = SSHShellProvider(hostKeys: policy, local: server.local, report: events.add)
    do {
      let shell = try await provider.shell(to: host)
      let output = try await shell.run(Command(command, become: .never)).output
      _ = try await shell.run(Command("true", become: .never))
      await provider.closeAll()
      return (output, events)
    } catch {
      await provider.closeAll()
      throw error
    }
  }

  private func requireLoginError(
    _ server: SSHServer, _ host: HelixModel.Host, policy: HostKeyPolicy = .strict
  ) async throws -> Diagnostic {
    try #require(
      await #expect(throws: Diagnostic.self) {
        try await runCommand(server, host, policy: policy)
      })
  }

  /// Returns the connection error, or nil if the linked libssh2 is new enough to connect.
  private func libssh2Error(_ server: SSHServer, _ host: HelixModel.Host) async throws
    -> Diagnostic?
  {
    do {
      _ = try await runCommand(server, host)
      return nil
    } catch let error as Diagnostic {
      return error
    }
  }

  private func fallbackReasons(_ events: EventLog) -> [String] {
    events.all.compactMap { if case .openSSHFallback(_, let reason) = $0 { reason } else { nil } }
  }

  @Test(
    "when libssh2 lacks the server's algorithms, falls back to OpenSSH and reports why",
    arguments: [
      ("Ciphers chacha20-poly1305@openssh.com", "cipher"),
      (
        "Ciphers aes128-ctr\nMACs hmac-sha2-256-etm@openssh.com,umac-128-etm@openssh.com", "MAC"
      ),
      ("KexAlgorithms sntrup761x25519-sha512@openssh.com", "key exchange"),
    ])
  func newerAlgorithms(config: String, purpose: String) async throws {
    let server = try SSHServer(config: [config])
    guard let error = try await libssh2Error(server, server.host(transport: .libssh2)) else {
      return
    }
    #expect(error.summary == "no \(purpose) algorithm in common with the server")
    let (output, events) = try await runCommand(server, server.host())
    #expect(output == "in\n")
    #expect(
      fallbackReasons(events) == ["libssh2 has no \(purpose) algorithm in common with the host"])
  }

  @Test(
    "lists the server's algorithms when OpenSSH cannot negotiate a cipher",
    arguments: [TransportChoice.auto, .ssh])
  func noCommonAlgorithm(transport: TransportChoice) async throws {
    let server = try SSHServer(config: ["Ciphers aes256-cbc"])
    let host = try server.host(options: ["Ciphers=aes128-ctr"], transport: transport)
    let error = try await requireLoginError(server, host)
    #expect(error.summary == "no cipher algorithm in common with the server")
    #expect(error.reason == "the server offers aes256-cbc; the OpenSSH client accepts none of them")
    #expect(error.remedy?.text.hasSuffix("or allow an offered algorithm in ssh_config") == true)
  }

  @Test("falls back to OpenSSH for Kerberos only if GSSAPIAuthentication is enabled")
  func kerberosFallback() async throws {
    let server = try SSHServer(config: ["GSSAPIAuthentication yes"])
    try server.folder.write("", to: "authorized_keys")
    for (isWanted, count) in [("yes", 1), ("no", 0)] {
      let host = try server.host(options: ["GSSAPIAuthentication=\(isWanted)"])
      let log = EventLog()
      let provider = SSHShellProvider(local: server.local, report: log.add)
      let error = await #expect(throws: Diagnostic.self) {
        try await provider.shell(to: host)
      }
      #expect(error?.summary.contains("refused the login") == true)
      #expect(fallbackReasons(log).count { $0.contains("Kerberos login") } == count)
      await provider.closeAll()
    }
  }

  @Test("falls back to OpenSSH to verify an RSA host key")
  func rsaHostKey() async throws {
    let server = try SSHServer(hostKeys: ["rsa"])
    let file = try server.knownHosts(["rsa"])
    guard
      let error = try await libssh2Error(
        server, server.host(knownHosts: file, transport: .libssh2))
    else { return }
    #expect(error.summary.contains("cannot be verified"))
    let (output, events) = try await runCommand(server, server.host(knownHosts: file))
    #expect(output == "in\n")
    #expect(fallbackReasons(events).count == 1)
    #expect(fallbackReasons(events).first?.contains("cannot verify the known host key") == true)
  }

  @Test("verifies a host certificate, and rejects an unknown authority or a wrong hostname")
  func hostCertificate() async throws {
    let authority = try ScratchFolder()
    let key = try makeKey(in: authority, "ca")
    let server = try SSHServer(authority: key)
    let line = "@cert-authority * \(authority.text(of: "ca.pub"))"
    let file = try server.folder.write(line, to: "authorities")
    let (output, events) = try await runCommand(server, server.host(knownHosts: file))
    #expect(output == "in\n")
    #expect(fallbackReasons(events).count == 1)
    #expect(fallbackReasons(events).first?.hasSuffix("cannot verify host certificates") == true)
    let error = try await requireLoginError(
      server, server.host(knownHosts: file, transport: .libssh2))
    #expect(error.summary.contains("certificate authority"))

    _ = try makeKey(in: authority, "other")
    let untrusted = try server.folder.write(
      "@cert-authority * \(authority.text(of: "other.pub"))", to: "strangers")
    let refusal = try await requireLoginError(server, server.host(knownHosts: untrusted))
    #expect(refusal.summary == "the host key of [127.0.0.1]:\(server.port) is unknown")
    let elsewhere = try SSHServer(authority: key, certified: "elsewhere")
    let mismatch = try await self.requireLoginError(elsewhere, elsewhere.host(knownHosts: file))
    #expect(mismatch.summary.hasPrefix("the host certificate of "))
  }

  @Test("logs in with a user certificate")
  func userCertificate() async throws {
    let authority = try ScratchFolder()
    let key = try makeKey(in: authority, "ca")
    let server = try SSHServer(
      config: ["TrustedUserCAKeys \(authority.file("ca.pub"))", "AuthorizedPrincipalsFile none"])
    let mine = try makeKey(in: server.folder, "mine")
    try runLocally(
      "/usr/bin/ssh-keygen", "-q", "-s", key, "-I", "me", "-n", NSUserName(), "\(mine).pub")
    let (output, _) = try await runCommand(server, server.host(key: mine, transport: .ssh))
    #expect(output == "in\n")
  }

  @Test("reports a changed host key with the same error as libssh2")
  func changedKey() async throws {
    let server = try SSHServer()
    _ = try makeKey(in: server.folder, "other")
    let text = server.folder.text(of: "other.pub")
    let file = try server.folder.write("# old\n[127.0.0.1]:\(server.port) \(text)", to: "stale")
    for policy in [HostKeyPolicy.strict, .acceptNew] {
      let error = try await requireLoginError(
        server, server.host(knownHosts: file, transport: .ssh), policy: policy)
      let ours = try await requireLoginError(server, server.host(knownHosts: file), policy: policy)
      #expect(error == ours)
      #expect(error.reason?.contains(HostKey(line: text).fingerprint) == true)
    }
  }

  @Test("rejects an unknown host key unless the policy is accept-new")
  func unknownKey() async throws {
    let server = try SSHServer()
    let file = try server.folder.write("", to: "empty")
    let host = try server.host(knownHosts: file, transport: .ssh)
    let error = try await requireLoginError(server, host)
    #expect(error == (try await requireLoginError(server, server.host(knownHosts: file))))
    let (_, events) = try await runCommand(server, host, policy: .acceptNew)
    let fingerprint = HostKey(line: server.publicKey()).fingerprint
    #expect(
      events.count { $0 == .acceptedHostKey("h1", fingerprint: fingerprint, file: file) } == 1)
    #expect(server.folder.text(of: "empty").contains(server.publicKey()))
    let (again, quiet) = try await runCommand(server, host)
    #expect(again == "in\n")
    #expect(quiet.count { if case .acceptedHostKey = $0 { true } else { false } } == 0)
  }

  @Test("rejects a revoked host key even if it is also listed as trusted")
  func revokedKey() async throws {
    let server = try SSHServer()
    let line = "[127.0.0.1]:\(server.port) \(server.publicKey())\n"
    let file = try server.folder.write(line + "@revoked " + line, to: "revoked")
    let error = try await requireLoginError(server, server.host(knownHosts: file, transport: .ssh))
    #expect(error == (try await requireLoginError(server, server.host(knownHosts: file))))
  }

  @Test("a pinned key overrides every known_hosts file")
  func pinnedKey() async throws {
    let server = try SSHServer()
    let empty = try server.folder.write("", to: "empty")
    var settings = try SSHSettings(
      server.host(knownHosts: empty, transport: .ssh), local: server.local, policy: .acceptNew)
    settings.pinnedKey = HostKey(line: server.publicKey())
    let session = OpenSSHSession(settings, loop: .next())
    #expect(try await session.logIn(KeyStore()) == OpenSSHLogin(address: "127.0.0.1"))
    await session.close()
    #expect(server.folder.text(of: "empty").isEmpty)

    func failure() async throws -> (system: Diagnostic?, ours: Diagnostic?) {
      var errors: [Diagnostic?] = []
      for transport in [TransportChoice.ssh, .libssh2] {
        settings.transport = transport
        let link = HostLink(
          settings, keyStore: KeyStore(), limiter: ConnectionLimiter(), report: { _ in })
        let error = await #expect(throws: SSHError.self) { _ = try await link.liveSession() }
        errors.append(error?.diagnostic(settings))
        await link.close()
      }
      return (errors[0], errors[1])
    }
    let line = "[127.0.0.1]:\(server.port) \(server.publicKey())\n"
    settings.userKnownHostsFiles = [try server.folder.write("@revoked \(line)", to: "revoked")]
    let revoked = try await failure()
    #expect(revoked.system == revoked.ours)
    #expect(revoked.ours?.summary == "the host key is revoked")
    settings.userKnownHostsFiles = [try server.folder.write(line, to: "known")]
    for type in ["ed25519", "ecdsa"] {
      _ = try makeKey(in: server.folder, "other-\(type)", type: type)
      settings.pinnedKey = HostKey(line: server.folder.text(of: "other-\(type).pub"))
      let refused = try await failure()
      #expect(refused.system?.summary.hasSuffix("does not match the inventory") == true)
      if type == "ed25519" { #expect(refused.system == refused.ours) }
    }
  }

  @Test("a login error lists the rejected key and the allowed methods")
  func refusedKey() async throws {
    let server = try SSHServer()
    let untrusted = try makeKey(in: server.folder, "stranger")
    let error = try await requireLoginError(
      server, server.host(key: untrusted, options: ["IdentitiesOnly=yes"], transport: .ssh))
    #expect(error.summary.hasSuffix("refused the login"))
    #expect(error.reason?.contains("\(untrusted) ED25519 SHA256:") == true)
    #expect(error.reason?.contains("allowed methods: publickey") == true)
  }

  @Test("reports unreachable and non-SSH hosts with the same errors as libssh2")
  func unreachableHost() async throws {
    let server = try SSHServer()
    server.stop()
    let error = try await requireLoginError(server, server.host(transport: .ssh))
    #expect(error == (try await requireLoginError(server, server.host(transport: .libssh2))))
    let unknown = try await requireLoginError(
      server, server.host(address: "no-such-host.invalid", transport: .ssh))
    #expect(unknown.summary == "cannot resolve \"no-such-host.invalid\"")
    let web = try Listener { sendText("HTTP/1.1 400 Bad Request\r\nServer: x\r\n\r\n", to: $0) }
    defer { web.stop() }
    var host = try server.host(transport: .ssh)
    host.connection.port = web.port
    #expect(try await requireLoginError(server, host).summary.hasSuffix("is not an SSH server"))
  }

  @Test("the login times out when the server is unresponsive")
  func unresponsiveServer() async throws {
    let server = try SSHServer()
    let silent = try Listener { descriptor in
      var byte: UInt8 = 0
      while read(descriptor, &byte, 1) > 0 {}
    }
    defer { silent.stop() }
    var host = try server.host(transport: .ssh)
    host.connection.port = silent.port
    var settings = try SSHSettings(host, local: server.local, policy: .strict)
    settings.loginTimeout = .seconds(3)
    let session = OpenSSHSession(settings, loop: .next())
    await #expect(throws: SSHError.timedOut(.greet, after: .seconds(3))) {
      _ = try await session.logIn(KeyStore())
    }
    await session.close()
  }

  @Test("extends the login timeout to cover all connection attempts")
  func connectionAttempts() async throws {
    let server = try SSHServer()
    // The test's sshd does not listen on this loopback address.
    var host = try server.host(options: ["ConnectionAttempts=3"], transport: .ssh)
    host.connection.address = "127.0.0.5"
    var settings = try SSHSettings(host, local: server.local, policy: .strict)
    settings.loginTimeout = .seconds(1)
    let session = OpenSSHSession(settings, loop: .next())
    await #expect(
      throws: SSHError.unreachable([.init(address: "127.0.0.5", reason: "connection refused")])
    ) {
      _ = try await session.logIn(KeyStore())
    }
    await session.close()
  }

  @Test("applies inventory options that only OpenSSH supports")
  func appliesOpenSSHOnlyOptions() async throws {
    let server = try SSHServer(config: ["AcceptEnv HELIX_*"])
    let agent = try LocalAgent(in: server.folder)
    let (output, events) = try await runCommand(
      server,
      server.host(options: ["SetEnv=HELIX_SET=given", "LogLevel=QUIET", "RequestTTY=force"]),
      "echo \"$HELIX_SET ${SSH_AUTH_SOCK:-none}\"")
    #expect(output == "given none\n")
    #expect(fallbackReasons(events) == ["SetEnv HELIX_SET=given"])
    let forwarded = try await runCommand(
      server, server.host(options: ["ForwardAgent=yes", "IdentityAgent=\(agent.socket)"]),
      "ssh-add -l; echo \"$?\"")
    #expect(forwarded.output.hasSuffix("1\n"))
    #expect(fallbackReasons(forwarded.events).count == 1)
  }

  @Test("prompts for a key passphrase without triggering the login timeout")
  func passphrase() async throws {
    let server = try SSHServer()
    let key = try makeKey(in: server.folder, "locked", passphrase: "it's \\ $HOME")
    try server.folder.write(server.folder.text(of: "locked.pub"), to: "authorized_keys")
    var settings = try SSHSettings(
      server.host(key: key, options: ["IdentitiesOnly=yes"], transport: .ssh),
      local: server.local, policy: .strict)
    settings.loginTimeout = .seconds(8)
    let slowPrompter = ScriptedPrompter(["it's \\ $HOME"], delay: .seconds(9))
    let session = OpenSSHSession(settings, loop: .next())
    _ = try await session.logIn(KeyStore(prompter: slowPrompter))
    #expect(slowPrompter.questions == ["Enter passphrase for key '\(key)': "])
    await session.close()

    let emptyPrompter = ScriptedPrompter([])
    let other = OpenSSHSession(settings, loop: .next())
    let error = await #expect(throws: SSHError.self) {
      _ = try await other.logIn(KeyStore(prompter: emptyPrompter))
    }
    await other.close()
    #expect(error?.diagnostic(settings).summary.hasSuffix("refused the login") == true)
    #expect(!emptyPrompter.questions.isEmpty)
  }

  @Test("names the package to install when ssh is missing")
  func missingProgram() async throws {
    let server = try SSHServer()
    let settings = try SSHSettings(
      server.host(transport: .ssh), local: server.local, policy: .strict)
    var environment = OpenSSHEnvironment.current
    environment["PATH"] = server.folder.path
    let session = OpenSSHSession(settings, loop: .next(), environment: environment)
    let error = await #expect(throws: SSHError.self) { _ = try await session.logIn(KeyStore()) }
    let diagnostic = error?.diagnostic(settings)
    #expect(diagnostic?.summary == "cannot start ssh")
    #expect(diagnostic?.remedy?.text.contains("openssh-client") == true)
    await session.close()
  }

  @Test("the OpenSSH transport rejects password authentication")
  func password() async throws {
    let server = try SSHServer()
    var settings = try SSHSettings(
      server.host(transport: .ssh), local: server.local, policy: .strict)
    settings.password = SecretValue("hunter2")
    let session = OpenSSHSession(settings, loop: .next())
    await #expect(throws: SSHError.openSSH(.password)) { _ = try await session.logIn(KeyStore()) }
    await session.close()
  }
}
