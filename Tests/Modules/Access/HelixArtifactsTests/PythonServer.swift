import Foundation

/// Serves a directory with `python3 -m http.server` until this object is released.
final class PythonServer {
  let address: String
  private let process = Process()

  init(folder: String) throws {
    process.executableURL = URL(fileURLWithPath: "/usr/bin/python3")
    process.arguments = ["-u", "-m", "http.server", "0", "--bind", "127.0.0.1", "-d", folder]
    let output = Pipe()
    process.standardOutput = output
    process.standardError = FileHandle.nullDevice
    try process.run()
    // Parse the port from "Serving HTTP on 127.0.0.1 port 41234 (http://127.0.0.1:41234/) ...".
    let line = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
    guard let port = line.split(separator: " ").compactMap({ UInt16($0) }).first else {
      kill(process.processIdentifier, SIGKILL)
      throw POSIXError(.ECONNREFUSED)
    }
    address = "http://127.0.0.1:\(port)"
  }

  /// Stops the server with SIGKILL, because its inherited signal mask may block other signals.
  deinit { kill(process.processIdentifier, SIGKILL) }
}
