internal import ArgumentParser
internal import GRPCCore
internal import NIOCore

/// An IPv4 loopback address and port.
struct LoopbackAddress: CustomStringConvertible {
  let host: String
  let port: Int

  var description: String { "\(host):\(port)" }

  init(port: Int) {
    host = "127.0.0.1"
    self.port = port
  }

  /// Parses an address such as `127.0.0.1:8086`; port 0 lets the system choose a port.
  init(_ text: String) throws {
    let parts = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
      .map { String(Substring($0)) }
    guard parts.count == 2, parts[0].utf8.starts(with: "127.".utf8), let port = UInt16(parts[1]),
      (try? SocketAddress(ipAddress: parts[0], port: 0)) != nil
    else {
      throw ValidationError(
        """
        must be a loopback address and port, such as 127.0.0.1:8086
        """)
    }
    host = parts[0]
    self.port = Int(port)
  }
  /// Runs a listener, and logs this address if the listener fails.
  func listen<Value: Sendable>(_ work: () async throws -> Value) async throws -> Value {
    do {
      return try await work()
    } catch {
      log("cannot listen on \(self): \((error as? RuntimeError)?.cause ?? error)")
      throw ExitCode.failure
    }
  }
}
