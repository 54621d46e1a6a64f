import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

extension Tag {
  /// Marks tests that need a real sshd on this machine.
  @Tag static var live: Self
}

extension TransportChoice {
  /// Both transports: `.auto`, which prefers libssh2, and the system's `ssh`.
  static let both: [TransportChoice] = [.auto, .ssh]
}

/// A real sshd on a loopback address, with temporary keys and configuration.
final class SSHServer: Sendable {
  static let program = "/usr/sbin/sshd"
  /// Whether sshd is installed.
  ///
  /// Always true in CI, so that a missing sshd fails the tests instead of skipping them.
  static let isAvailable =
    FileManager.default.isExecutableFile(atPath: program)
    || ProcessInfo.processInfo.environment["CI"] == "true"

  let folder: ScratchFolder
  let address: String
  var port: Int { reservation.number }
  let userKey: String
  private let reservation: ReservedPort
  private let process: LocalProcess
  private let isStopped = Lock(false)

  /// - Parameters:
  ///   - address: An address in 127.0.0.0/8.
  ///   - hostKeys: The types of host keys to generate.
  ///   - config: Additional sshd_config lines.
  ///   - environment: Variables for remote commands. `HOME` is a temporary directory, so that the user's shell
  ///     startup files cannot affect the tests.
  ///   - authority: A private key that signs the host keys.
  ///   - certified: The name that the host keys are signed for.
  /// - Throws: A `Diagnostic` with sshd's log if sshd fails to start.
  init(
    address: String = "127.0.0.1", hostKeys: [String] = ["ed25519"], config: [String] = [],
    environment: [String] = [], authority: String? = nil, certified: String = "127.0.0.1"
  ) throws {
    folder = try ScratchFolder()
    self.address = address
    reservation = try ReservedPort()
    userKey = try makeKey(in: folder, "user")
    try folder.write(folder.text(of: "user.pub"), to: "authorized_keys")
    var lines = [
      "Port \(reservation.number)", "ListenAddress \(address)", "PidFile none", "StrictModes no",
      "UsePAM no",
      "PermitRootLogin yes", "PasswordAuthentication no", "KbdInteractiveAuthentication no",
      "AuthorizedKeysFile \(folder.file("authorized_keys"))", "UseDNS no", "LogLevel VERBOSE",
      "PrintMotd no",
      "SetEnv " + (["HOME=\(folder.path)"] + environment).joined(separator: " "),
    ]
    // OpenSSH's default key exchange takes most of the time of a login. sshd uses the first value, so `config` wins.
    if !isLongRun { lines.append("KexAlgorithms -sntrup*") }
    for type in hostKeys {
      let key = try makeKey(in: folder, "host_\(type)", type: type)
      lines.append("HostKey \(key)")
      guard let authority else { continue }
      try runLocally(
        "/usr/bin/ssh-keygen", "-q", "-s", authority, "-I", "host", "-h", "-n", certified,
        "\(key).pub")
      lines.append("HostCertificate \(key)-cert.pub")
    }
    let config = try folder.write((config + lines).joined(separator: "\n") + "\n", to: "config")
    if geteuid() == 0 {
      try? FileManager.default.createDirectory(
        atPath: "/run/sshd", withIntermediateDirectories: true)
    }
    process = try LocalProcess([Self.program, "-D", "-e", "-f", config], log: folder.file("log"))
    try waitUntilListening()
  }

  deinit { stop() }

  /// Stops the listener; established connections stay open.
  func stop() {
    let isFirst = isStopped.withLock { isStopped in
      defer { isStopped = true }
      return !isStopped
    }
    guard isFirst else { return }
    process.terminate()
    process.wait()
  }

  var log: String { folder.text(of: "log") }

  /// Returns a public host key, such as `ssh-ed25519 AAAA…`.
  func publicKey(_ type: String = "ed25519") -> String {
    folder.text(of: "host_\(type).pub").split(separator: " ").prefix(2).joined(separator: " ")
  }

  /// Writes a known_hosts file with the server's keys and returns its path.
  func knownHosts(_ types: [String] = ["ed25519"]) throws -> String {
    let lines = types.map { "[\(address)]:\(port) \(publicKey($0))\n" }
    return try folder.write(lines.joined(), to: "known_hosts")
  }

  /// The local user, with a temporary home directory and no agent.
  var local: LocalUser { LocalUser(name: NSUserName(), home: folder.path, agentSocket: nil) }

  /// Returns an inventory host for the server.
  func host(
    _ name: String = "h1", key: String? = nil, knownHosts: String? = nil, user: String? = nil,
    options: [String] = [], address: String? = nil, transport: TransportChoice = .auto
  ) throws -> HelixModel.Host {
    let place = SourceLocation(file: "hosts.yaml", line: 3, column: 7)
    var connection = Connection(
      address: address ?? self.address, port: port, user: user, privateKeyFile: key ?? userKey,
      knownHostsFiles: [try knownHosts ?? self.knownHosts()],
      sshArguments: options.flatMap { ["-o", $0] }.map { Located($0, at: place) })
    connection.transport = transport
    return HelixModel.Host(
      name: HostName(name), connection: connection, groups: ["all"], variables: Mapping(),
      location: place)
  }

  private func waitUntilListening() throws {
    for _ in 0..<3000 {
      if let descriptor = try? connectedSocket(to: address, port: port) {
        close(descriptor)
        return
      }
      guard process.isRunning else { break }
      usleep(20_000)
    }
    throw Diagnostic("sshd did not start: \(log)")
  }
}

/// Opens a blocking TCP connection.
func connectedSocket(to address: String, port: Int) throws -> Int32 {
  let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
  var target = internetAddress(address, port)
  let code = withUnsafePointer(to: &target) { pointer in
    pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
      connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
    }
  }
  guard code == 0 else {
    close(descriptor)
    throw Diagnostic("cannot connect")
  }
  return descriptor
}

func internetAddress(_ address: String, _ port: Int) -> sockaddr_in {
  var target = sockaddr_in()
  target.sin_family = sa_family_t(AF_INET)
  target.sin_port = in_port_t(port).bigEndian
  inet_pton(AF_INET, address, &target.sin_addr)
  return target
}
