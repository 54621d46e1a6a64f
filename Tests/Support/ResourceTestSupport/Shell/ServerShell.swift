import HelixModel
import HelixRun

/// The local shell, with one system directory relocated below the root of a fake server.
struct ServerShell: Shell, ShellProvider {
  let host: HostName = "master-1"
  let root: String
  let directory: String
  var beforePoll: @Sendable () throws -> Void = {}

  func run(_ command: Command) async throws -> CommandOutput {
    if command.effect == .query { try beforePoll() }
    var command = command
    (command.line, command.become) = (relocated(command.line), .never)
    if case .text(let script) = command.input { command.input = .text(relocated(script)) }
    return try await LocalShell(host: host).run(command)
  }

  private func relocated(_ script: String) -> String {
    script.replacingBytes(directory, with: root + directory)
  }

  func send(_ transfer: FileTransfer) async throws { throw Diagnostic("no transfer is expected") }
  func close() async {}
  func shell(to host: HelixModel.Host) async throws -> any Shell { self }
  func closeAll() async {}
}
