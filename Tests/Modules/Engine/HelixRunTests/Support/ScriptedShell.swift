import HelixModel
import Synchronization
import Testing

@testable import HelixRun

/// A shell with scripted responses; an unexpected command fails the test.
final class ScriptedShell: Shell {
  typealias Answer = @Sendable (Command) async throws -> CommandOutput

  let host: HostName
  private let rules: [(text: String, answer: Answer)]
  private let receivedCommands = Mutex<[Command]>([])

  /// Creates a shell that responds with the first rule whose text occurs in the command line or stdin.
  init(_ host: HostName = "web-1", _ rules: [(String, Answer)] = []) {
    self.host = host
    self.rules = rules.map { (text: $0, answer: $1) }
  }

  /// The commands received, in order.
  var commands: [Command] { receivedCommands.withLock { $0 } }

  func run(_ command: Command) async throws -> CommandOutput {
    receivedCommands.withLock { $0.append(command) }
    let text = command.lineAndStdin
    guard let rule = rules.first(where: { text.contains($0.text) }) else {
      Issue.record("unexpected command on \(host): \(text)")
      throw Diagnostic("unexpected command")
    }
    return try await rule.answer(command)
  }

  func send(_ transfer: FileTransfer) async throws {
    let text = "send \(transfer.source) to \(transfer.destination)"
    _ = try await run(Command(text, become: transfer.become, timeout: transfer.timeout))
  }

  func close() async {}
}

extension Command {
  /// The command line and its stdin, including secrets.
  var lineAndStdin: String {
    switch input {
    case .nothing: line
    case .text(let text): "\(line)\n\(text)"
    case .secret(let value): "\(line)\n\(String(decoding: value.reveal(), as: UTF8.self))"
    case .file(let path): "\(line)\n<\(path)"
    }
  }
}

/// Records commands and transfers, optionally modifies them, and forwards them to the local shell.
final class SpyShell: Shell {
  let host: HostName
  private let modifyCommand: @Sendable (Command) -> Command
  private let modifyTransfer: @Sendable (FileTransfer) -> FileTransfer
  private let receivedCommands = Mutex<[Command]>([])
  private let receivedTransfers = Mutex<[FileTransfer]>([])

  init(
    _ host: HostName = "web-1", modifyCommand: @escaping @Sendable (Command) -> Command = { $0 },
    modifyTransfer: @escaping @Sendable (FileTransfer) -> FileTransfer = { $0 }
  ) {
    self.host = host
    self.modifyCommand = modifyCommand
    self.modifyTransfer = modifyTransfer
  }

  var commands: [Command] { receivedCommands.withLock { $0 } }

  func run(_ command: Command) async throws -> CommandOutput {
    receivedCommands.withLock { $0.append(command) }
    return try await LocalHost.shell.run(modifyCommand(command))
  }

  /// The transfers received, in order.
  var transfers: [FileTransfer] { receivedTransfers.withLock { $0 } }

  func send(_ transfer: FileTransfer) async throws {
    receivedTransfers.withLock { $0.append(transfer) }
    try await LocalHost.shell.send(modifyTransfer(transfer))
  }

  func close() async {}
}

/// Provides a fixed set of shells; all other hosts are unreachable.
struct ScriptedProvider: ShellProvider {
  let shells: [HostName: any Shell]

  init(_ shells: [any Shell]) {
    self.shells = Dictionary(shells.map { ($0.host, $0) }, uniquingKeysWith: { first, _ in first })
  }

  func shell(to host: Host) async throws -> any Shell {
    guard let shell = shells[host.name] else {
      throw Diagnostic("cannot connect to \(host.name)", reason: "no route to host")
    }
    return shell
  }

  func closeAll() async {}
}
