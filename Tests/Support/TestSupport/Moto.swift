import Foundation

/// Runs moto, a mock AWS server that works with the real aws CLI.
///
/// The server's state is discarded on exit.
package final class Moto {
  private let endpoint: String
  private let folder: ScratchFolder
  private let serverProcess: RunningProcess

  /// Starts the server.
  ///
  /// - Parameters:
  ///   - address: The address and port to listen on; empty for any loopback port.
  ///   - start: Starts the server process on a network that its clients can reach.
  /// - Throws: An error with the server's output if it does not start.
  package init(
    at address: [String] = [],
    start: (String, [String]) throws -> RunningProcess = { try RunningProcess($0, $1) }
  ) throws {
    folder = try ScratchFolder()
    let program = repository.appending(path: "Tests/Support/Doubles/AWS/moto").path
    let running = try start(program, [folder.path] + address)
    self.serverProcess = running
    let file = folder.file("endpoint")
    let isUp = { FileManager.default.fileExists(atPath: file) }
    guard pollBlocking(until: { isUp() || !running.isRunning }), isUp() else {
      running.signal(SIGTERM)
      throw ProcessStartError(program: program + running.finish().all, code: ETIMEDOUT)
    }
    endpoint = try String(contentsOfFile: file, encoding: .utf8)
  }

  deinit {
    serverProcess.signal(SIGTERM)
    _ = serverProcess.finish()
  }

  /// The environment variables that point a program to moto and the aws CLI.
  package var environment: [String: String] {
    let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
    return Self.settings(endpoint).merging(["PATH": "\(folder.path)/bin:\(path)"]) { $1 }
  }

  /// Returns a complete environment that isolates a program from real AWS.
  ///
  /// Requests go only to the loopback interface. If `moto` is nil, the endpoint is a closed port.
  package static func environment(home: String, _ moto: Moto? = nil) -> [String: String] {
    ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("AWS_") }
      .merging(moto?.environment ?? settings("http://127.0.0.1:9")) { $1 }
      .merging(["HOME": home, "COLUMNS": "200"]) { $1 }
  }

  private static func settings(_ endpoint: String) -> [String: String] {
    [
      "AWS_ENDPOINT_URL": endpoint, "AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "a",
      "AWS_SECRET_ACCESS_KEY": "b", "AWS_DEFAULT_REGION": "eu-central-1",
    ]
  }
}
