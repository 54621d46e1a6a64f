import Glibc
import HelixSystem

/// Provides a command's input in chunks, and reads files outside the event loop.
///
/// Confined to the session's actor.
final class InputSource {
  private static let chunkSize = 512 * 1024

  private var bytes: [UInt8]?
  private var feed: (any InputFeed)?
  private var path = ""
  private var descriptor: Int32 = -1
  private var offset = 0

  /// Opens an input file immediately, so that a missing file is detected before the command starts.
  init(_ input: RemoteInput) async throws(SSHError) {
    switch input {
    case .nothing: break
    case .bytes(let bytes): self.bytes = bytes
    case .feed(let feed): self.feed = feed
    case .file(let path):
      self.path = path
      descriptor = try await readLocalInput(at: path) { () -> Result<Int32, SystemError> in
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        return descriptor >= 0 ? .success(descriptor) : .failure(.current)
      }
    }
  }

  /// Returns the next chunk, or nil at EOF.
  func next() async throws(SSHError) -> [UInt8]? {
    if let bytes {
      self.bytes = nil
      return bytes.isEmpty ? nil : bytes
    }
    if let feed { return try await feed.next() }
    guard descriptor >= 0 else { return nil }
    let (descriptor, offset) = (descriptor, offset)
    let chunk = try await readLocalInput(at: path) {
      Result { () throws(SystemError) in
        try LocalFile.chunk(of: descriptor, at: offset, limit: Self.chunkSize)
      }
    }
    self.offset += chunk.count
    return chunk.isEmpty ? nil : chunk
  }

  func close() {
    if descriptor >= 0 { Glibc.close(descriptor) }
    descriptor = -1
  }
}

/// Reads a local file outside the event loops, and reports a failure as `inputUnreadable`.
func readLocalInput<Value: Sendable>(
  at path: String, _ read: @escaping @Sendable () -> Result<Value, SystemError>
) async throws(SSHError) -> Value {
  let result = await blocking(read)
  return try result.mapError { SSHError.inputUnreadable(path: path, reason: $0.reason) }.get()
}
