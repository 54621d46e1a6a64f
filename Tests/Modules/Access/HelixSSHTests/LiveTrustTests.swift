import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "trust and login on a real sshd", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct LiveTrustTests {
  let server: SSHServer

  init() throws { server = try SSHServer() }

  private func connect(
    _ host: HelixModel.Host, policy: HostKeyPolicy = .strict, agent: String? = nil,
    report: @escaping @Sendable (SSHEvent) -> Void = { _ in }
  ) async throws -> String {
    var local = server.local
    local.agentSocket = agent
    let provider = SSHShellProvider(hostKeys: policy, local: local, report: report)
    do {
      let shell = try await provider.shell(to: host)
      let output = try await shell.run(Command("echo in", become: .never))
      await provider.closeAll()
      return output.output
    } catch {
      await provider.closeAll()
      throw error
    }
  }

  private func requireLoginError(
    _ host: HelixModel.Host, policy: HostKeyPolicy = .strict, agent: String? = nil
  ) async throws -> Diagnostic {
    try #require(
      await #expect(throws: Diagnostic.self) {
        try await connect(host, policy: policy, agent: agent)
      })
  }

  @Test("rejects an unknown host key and reports its fingerprint")
  func unknownKey() async throws {
    let empty = try server.folder.write("", to: "empty")
    let error = try await requireLoginError(server.host(knownHosts: empty))
    let fingerprint = HostKey(line: server.publicKey()).fingerprint
    #expect(error.summary == "the host key of [127.0.0.1]:\(server.port) is unknown")
    #expect(error.reason?.contains("ED25519 \(fingerprint)") == true)
    #expect(error.remedy?.text.contains("--accept-new-host-keys") == true)
    #expect(
      error.place == .host("h1", address: "\(NSUserName())@[127.0.0.1]:\(server.port)"))
    #expect(
      try runLocally("/usr/bin/ssh-keygen", "-lf", server.folder.file("host_ed25519.pub"))
        .contains(fingerprint))
  }

  @Test(
    "reports both fingerprints and the known_hosts line when a host key has changed",
    arguments: ["# old\n", "# old\r\n", "\u{FEFF}"])
  func changedKey(before: String) async throws {
    let other = try makeKey(in: server.folder, "other")
    let text = server.folder.text(of: "other.pub")
    let file = try server.folder.write(
      before + "[127.0.0.1]:\(server.port) \(text)", to: "stale")
    let error = try await requireLoginError(server.host(knownHosts: file), policy: .acceptNew)
    #expect(error.summary.contains("has changed"))
    #expect(error.hostFailure == .untrustedKey)
    #expect(error.reason?.contains(HostKey(line: server.publicKey()).fingerprint) == true)
    #expect(error.reason?.contains(HostKey(line: text).fingerprint) == true)
    #expect(error.reason?.contains("\(file):\(before.contains("\n") ? 2 : 1)") == true)
    #expect(!other.isEmpty)
  }

  @Test("an unreadable known_hosts file is an error")
  func unreadableKnownHosts() async throws {
    let line = "[127.0.0.1]:\(server.port) \(server.publicKey())\n"
    // PowerShell saves the output of ssh-keyscan as UTF-16.
    let units: [UInt8] = line.utf16.flatMap { unit -> [UInt8] in
      [UInt8(unit & 0xFF), UInt8(unit >> 8)]
    }
    let file = try server.folder.write([0xFF, 0xFE] + units, to: "utf16")
    let error = try await requireLoginError(server.host(knownHosts: file), policy: .acceptNew)
    #expect(error.reason?.contains("UTF-16") == true, "\(error)")
  }

  @Test("rejects a revoked host key even if it is also listed as trusted")
  func revokedKey() async throws {
    let line = "[127.0.0.1]:\(server.port) \(server.publicKey())\n"
    let file = try server.folder.write(line + "@revoked " + line, to: "revoked")
    #expect(
      try await requireLoginError(server.host(knownHosts: file)).summary
        == "the host key is revoked")
  }

  @Test("libssh2 rejects a host that has only a @cert-authority entry")
  func certificateAuthorityOnly() async throws {
    let line = "@cert-authority [127.0.0.1]:\(server.port) \(server.publicKey())\n"
    let file = try server.folder.write(line, to: "authority")
    let error = try await requireLoginError(server.host(knownHosts: file, transport: .libssh2))
    #expect(error.summary.contains("certificate authority"))
    #expect(error.reason?.hasPrefix("\(file):1 is a @cert-authority line") == true)
  }

  @Test("accept-new stores an unknown key for later connections")
  func acceptNew() async throws {
    let file = server.folder.file("new/known_hosts")
    let host = try server.host(knownHosts: file)
    let events = EventLog()
    #expect(try await connect(host, policy: .acceptNew, report: events.add) == "in\n")
    #expect(
      server.folder.text(of: "new/known_hosts")
        == "[127.0.0.1]:\(server.port) \(server.publicKey())\n")
    let mode = try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions] as? Int
    #expect(mode == 0o600)
    #expect(events.count { if case .acceptedHostKey = $0 { true } else { false } } == 1)
    #expect(try await connect(host) == "in\n")
  }

  @Test("negotiates the known key type when the server has several host keys")
  func severalKeys() async throws {
    let server = try SSHServer(hostKeys: ["ecdsa", "ed25519", "rsa"])
    for type in ["ed25519", "ecdsa"] {
      let host = try server.host(knownHosts: server.knownHosts([type]))
      #expect(try await connect(host) == "in\n")
    }
    let onlyRSA = try server.host(
      knownHosts: server.knownHosts(["rsa"]), transport: .libssh2)
    if Algorithms.verifiesRSAHostKeys {
      #expect(try await connect(onlyRSA) == "in\n")
    } else {
      #expect(try await requireLoginError(onlyRSA).summary.contains("cannot be verified"))
    }
    // Like ssh, the client avoids a key type if its known key is revoked. The RSA case may need the system's ssh.
    for good in ["ecdsa", "rsa"] {
      let known = try String(contentsOfFile: server.knownHosts(["ed25519", good]), encoding: .utf8)
      let file = try server.folder.write(
        "@revoked * \(server.publicKey())\n\(known)", to: "revoked")
      #expect(try await connect(server.host(knownHosts: file)) == "in\n")
    }
  }

  @Test("matches a hashed known_hosts entry")
  func hashedLine() async throws {
    let file = try server.knownHosts()
    try runLocally("/usr/bin/ssh-keygen", "-H", "-f", file)
    #expect(server.folder.text(of: "known_hosts").hasPrefix("|1|"))
    #expect(try await connect(server.host(knownHosts: file)) == "in\n")
  }

  @Test("a login error lists the rejected key and the allowed methods")
  func wrongKey() async throws {
    let key = try makeKey(in: server.folder, "stranger")
    let error = try await requireLoginError(server.host(key: key))
    #expect(error.summary.hasSuffix("refused the login"))
    #expect(error.hostFailure != .untrustedKey)
    #expect(error.reason?.contains(key) == true)
    #expect(
      error.reason?.contains(HostKey(line: server.folder.text(of: "stranger.pub")).fingerprint)
        == true)
    #expect(error.reason?.contains("allowed methods: publickey") == true)
  }

  @Test("reports an unknown user as a refused login")
  func unknownUser() async throws {
    let error = try await requireLoginError(server.host(user: "nobody-here"))
    #expect(error.summary == "nobody-here@[127.0.0.1]:\(server.port) refused the login")
  }

  @Test("logs in with each supported key format", arguments: ["ecdsa", "ed25519"])
  func keyFormats(type: String) async throws {
    let key = try makeKey(in: server.folder, "form", type: type)
    try server.folder.write(server.folder.text(of: "form.pub"), to: "authorized_keys")
    #expect(try await connect(server.host(key: key)) == "in\n")
    if type == "ecdsa" {
      try runLocally("/usr/bin/ssh-keygen", "-p", "-q", "-N", "", "-m", "PEM", "-f", key)
      #expect(server.folder.text(of: "form").contains("BEGIN EC PRIVATE KEY"))
      try FileManager.default.removeItem(atPath: key + ".pub")
      #expect(try await connect(server.host(key: key)) == "in\n")
    }
  }

  @Test("reports key files that are missing, malformed or readable by other users")
  func unusableKeys() async throws {
    let open = try makeKey(in: server.folder, "open")
    chmod(open, 0o644)
    #expect(try await requireLoginError(server.host(key: open)).remedy == "chmod 600 \(open)")
    let text = try server.folder.write("hello\n", to: "text")
    #expect(
      try await requireLoginError(server.host(key: text)).summary.hasSuffix("is not a private key"))
    let missing = server.folder.file("missing")
    #expect(
      try await requireLoginError(server.host(key: missing)).summary
        == "the private key \(missing) does not exist")
  }

  @Test("logs in with agent keys of each type", arguments: ["ed25519", "ecdsa", "rsa"])
  func agent(type: String) async throws {
    let agent = try LocalAgent(in: server.folder)
    let key = try makeKey(in: server.folder, "held", type: type)
    try server.folder.write(server.folder.text(of: "held.pub"), to: "authorized_keys")
    try agent.add(makeKey(in: server.folder, "useless"))
    try agent.add(key)
    let host = try server.host(key: key)
    #expect(try await connect(host, agent: agent.socket) == "in\n")
    // Without a configured key, all agent keys are offered.
    var any = host
    any.connection.privateKeyFile = nil
    #expect(try await connect(any, agent: agent.socket) == "in\n")
    // IdentityAgent selects or disables the agent.
    any.connection.sshArguments = [
      Located("-oIdentityAgent=\(agent.socket)", at: host.location)
    ]
    #expect(try await connect(any) == "in\n")
    any.connection.sshArguments = [Located("-oIdentityAgent=none", at: host.location)]
    #expect(
      try await requireLoginError(any, agent: agent.socket).summary.hasPrefix(
        "no usable SSH key for"))
  }

  @Test("logs in with an encrypted key that is loaded in the agent")
  func encryptedKeyInAgent() async throws {
    let agent = try LocalAgent(in: server.folder)
    let key = try makeKey(in: server.folder, "locked")
    try agent.add(key)
    try runLocally("/usr/bin/ssh-keygen", "-p", "-q", "-N", "secret", "-f", key)
    try server.folder.write(server.folder.text(of: "locked.pub"), to: "authorized_keys")
    #expect(try await connect(server.host(key: key), agent: agent.socket) == "in\n")
  }

  @Test("thirty logins share one ssh-agent")
  func busyAgent() async throws {
    let agent = try LocalAgent(in: server.folder)
    try agent.add(server.userKey)
    try await withThrowingTaskGroup(of: String.self) { group in
      let provider = SSHShellProvider(
        local: LocalUser(
          name: NSUserName(), home: server.folder.path, agentSocket: agent.socket))
      for number in 1...30 {
        var host = try server.host("h\(number)")
        host.connection.privateKeyFile = nil
        group.addTask { [host] in
          try await provider.shell(to: host).run(Command("echo in", become: .never)).output
        }
      }
      for try await output in group { #expect(output == "in\n") }
      await provider.closeAll()
    }
  }

  @Test("lists the client's and the server's algorithms when negotiation fails")
  func noCommonAlgorithm() async throws {
    // helix-infra never requests these algorithms, whichever version of libssh2 it uses.
    let server = try SSHServer(config: ["Ciphers aes256-cbc"])
    let error = try await requireLoginError(server.host(transport: .libssh2))
    #expect(error.summary == "no cipher algorithm in common with the server")
    #expect(error.reason?.contains("aes256-cbc") == true)
    #expect(error.reason?.contains("aes128-ctr") == true)
    let macs = try SSHServer(config: ["Ciphers aes128-ctr", "MACs umac-128-etm@openssh.com"])
    #expect(
      try await requireLoginError(macs.host(transport: .libssh2)).summary
        == "no MAC algorithm in common with the server")
    let rsa = try SSHServer(hostKeys: ["rsa"], config: ["HostKeyAlgorithms ssh-rsa"])
    let unknown = try rsa.folder.write("", to: "empty")
    #expect(
      try await requireLoginError(rsa.host(knownHosts: unknown, transport: .libssh2)).summary
        == "no host key algorithm in common with the server")
  }

  @Test("reports a refused connection and an unresolvable hostname")
  func unreachableHost() async throws {
    var host = try server.host()
    server.stop()
    #expect(try await requireLoginError(host).reason == "127.0.0.1: connection refused")
    host.connection.address = "no-such-host.invalid"
    let error = try await requireLoginError(host)
    #expect(error.summary == "cannot resolve \"no-such-host.invalid\"")
  }
}

extension Algorithms {
  /// Whether the linked libssh2 verifies RSA host keys with SHA-2.
  static var verifiesRSAHostKeys: Bool { available[.hostKey]?.contains("rsa-sha2-256") == true }
}

extension HostKey {
  /// Parses the contents of a public key file.
  init(line: String) {
    let fields = line.split(separator: " ")
    self.init(blob: fields.count > 1 ? Base64.decode(fields[1].filter { $0 != "\n" }) ?? [] : [])
  }
}

/// A private ssh-agent for one test.
final class LocalAgent: Sendable {
  let socket: String
  private let process: LocalProcess

  init(in folder: ScratchFolder) throws {
    socket = folder.file("agent-\(UInt16.random(in: 0 ... .max))")
    process = try LocalProcess(
      ["/usr/bin/ssh-agent", "-D", "-a", socket], log: folder.file("agent-log"))
    // Poll with ssh-add, because the socket file appears before the agent starts listening.
    _ = try pollBlocking { try !sshAdd("-l").contains("Error connecting") }
  }

  deinit {
    process.terminate()
    process.wait()
  }

  func add(_ key: String) throws {
    let output = try sshAdd("-q", key)
    guard output.isEmpty else { throw Diagnostic("ssh-add: \(output)") }
  }

  private func sshAdd(_ arguments: String...) throws -> String {
    let ran = try run("env", ["SSH_AUTH_SOCK=\(socket)", "/usr/bin/ssh-add"] + arguments)
    return ran.output + ran.errors
  }
}
