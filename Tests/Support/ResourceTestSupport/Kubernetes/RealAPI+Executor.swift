import HelixModel
import HelixPlan
import HelixRun
import TestSupport

extension RealAPI {
  /// Applies a plan with the real executor and the default parallelism.
  ///
  /// `beforePoll` can wait for the controllers, so that the number of polls does not depend on the machine's load.
  func execute(_ plan: Plan, beforePoll: @escaping @Sendable () throws -> Void = {}) async
    -> RunSummary
  {
    let shell = ServerShell(root: server.host.root.path, beforePoll: beforePoll)
    return await LocalTaskRunner(name: shell.host, remote: shell).execute(plan, parallelism: 10)
  }
}

/// The local shell, with the k3s of a fake server.
private struct ServerShell: Shell, ShellProvider {
  let host: HostName = "master-1"
  let root: String
  let beforePoll: @Sendable () throws -> Void

  func run(_ command: Command) async throws -> CommandOutput {
    if command.effect == .query { try beforePoll() }
    var command = command
    (command.line, command.become) = (relocated(command.line), .never)
    if case .text(let script) = command.input { command.input = .text(relocated(script)) }
    return try await LocalShell(host: host).run(command)
  }

  private func relocated(_ script: String) -> String {
    script.replacingBytes("/usr/local/bin/", with: "\(root)/usr/local/bin/")
  }

  func send(_ transfer: FileTransfer) async throws { throw Diagnostic("no transfer is expected") }
  func close() async {}
  func shell(to host: HelixModel.Host) async throws -> any Shell { self }
  func closeAll() async {}
}
