import TestSupport
import Glibc
import HelixModel
import HelixPlan
import HelixSystem
import Synchronization

@testable import HelixRun

/// A fake host that runs scripts locally, with its state, uptime and boot ID redirected to a directory.
final class FakeHost: Shell {
  let host: HostName
  let folder: String
  private let state = Mutex(
    (isDisconnected: false, isHanging: false, deniesAccess: false, busy: 0, requests: [Command]()))

  /// Creates a host with an uptime of 1000 seconds.
  init(_ host: HostName, in scratch: ScratchFolder) throws {
    self.host = host
    folder = scratch.file(host.rawValue)
    guard mkdir(folder, 0o700) == 0 else {
      throw Diagnostic("cannot create the directory for \(host)")
    }
    try simulateBoot("boot-1", uptime: 1000)
  }

  /// Sets the boot ID and the uptime.
  func simulateBoot(_ name: String, uptime: Int) throws {
    try writeFile("\(uptime).37 4711.00\n", in: "uptime")
    try writeFile("\(name)\n", in: "boot_id")
  }

  func writeFile(_ text: String, in name: String, mode: String = "0644") throws {
    let path = "\(folder)/\(name)"
    try LocalFile.createDirectory(path.parentPath)
    try LocalFile.replace(path, with: text.utf8, mode: mode_t(mode, radix: 8) ?? 0)
  }

  func text(of name: String) -> String? {
    (try? contents(of: "\(folder)/\(name)")).flatMap(\.self).map {
      String(decoding: $0, as: UTF8.self)
    }
  }

  /// The commands received, in order.
  var commands: [Command] { state.withLock { $0.requests } }

  /// Whether a command is running.
  var isBusy: Bool { state.withLock { $0.busy > 0 } }

  /// Whether commands fail with a connection error.
  var isDisconnected: Bool {
    get { state.withLock { $0.isDisconnected } }
    set { state.withLock { $0.isDisconnected = newValue } }
  }

  /// Whether sudo refuses the password.
  var deniesAccess: Bool {
    get { state.withLock { $0.deniesAccess } }
    set { state.withLock { $0.deniesAccess = newValue } }
  }

  /// Whether commands hang without a response.
  var isHanging: Bool {
    get { state.withLock { $0.isHanging } }
    set { state.withLock { $0.isHanging = newValue } }
  }

  func run(_ command: Command) async throws -> CommandOutput {
    state.withLock { state in
      state.requests.append(command)
      state.busy += 1
    }
    defer { state.withLock { $0.busy -= 1 } }
    if isHanging { try await Task.sleep(for: .seconds(3600)) }
    if isDisconnected { throw Diagnostic("cannot connect to \(host)") }
    if deniesAccess {
      let sudo = PrivilegeEscalation(method: .sudo, user: "root", password: nil)
      throw BecomeProblem.passwordRefused.diagnostic(sudo, user: "ops")
    }
    var local = command
    local.line = relocatePaths(command.line)
    if case .text(let text) = command.input {
      local.input = .text("PATH=\(folder)/bin:$PATH\n\(relocatePaths(text))")
    }
    let output = try await LocalHost.shell.run(local)
    // A disconnect during the command loses the response, although the command took effect.
    if isDisconnected { throw Diagnostic("the connection to \(host) was lost") }
    return output
  }

  private func relocatePaths(_ text: String) -> String {
    text.replacing("/var/lib/helix-infra", with: "\(folder)/state")
      .replacing("/proc/uptime", with: "\(folder)/uptime")
      .replacing("/proc/sys/kernel/random/boot_id", with: "\(folder)/boot_id")
  }

  func send(_ transfer: FileTransfer) async throws { try await LocalHost.shell.send(transfer) }
  func close() async {}
}

/// Returns the identity of a run on another machine.
func runIdentity(_ id: String, user: String = "alice", process: String = "") -> RunIdentity {
  RunIdentity(
    id: id, user: user, host: "laptop", pid: 4711, command: "apply",
    started: "2026-11-21T05:45:32.120Z", process: process)
}

/// Returns the `HostShells` for fake hosts.
func shells(of machines: [FakeHost]) -> HostShells {
  HostShells(
    hosts: machines.map { host($0.host) }, remote: ScriptedProvider(machines),
    local: ScriptedShell(.controller))
}
