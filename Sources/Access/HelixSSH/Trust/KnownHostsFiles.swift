import Glibc
import HelixModel
import HelixSystem
import Synchronization

/// Caches known_hosts files until they change, and appends accepted keys.
final class KnownHostsFiles: Sendable {
  private struct Snapshot {
    let known: KnownHosts
    /// The metadata of each file before it was read, used to detect changes.
    let stamps: [FileStamp?]
  }

  /// The parsed files, keyed by the list of paths.
  private let cache = Mutex<[[String]: Snapshot]>([:])

  /// Returns the entries of the files; a missing file is treated as empty.
  func read(_ paths: [String]) async throws(SSHError) -> KnownHosts {
    let result = await blocking { () -> Result<Snapshot, HostKeyProblem> in
      // The lock is held while parsing, so that hosts that connect at the same time share the result.
      self.cache.withLock { cache -> Result<Snapshot, HostKeyProblem> in
        let stamps = paths.map { FileStamp($0) }
        if let earlier = cache[paths], earlier.stamps == stamps { return .success(earlier) }
        let parsed = Self.parse(paths).map { Snapshot(known: $0, stamps: stamps) }
        cache[paths] = try? parsed.get()
        return parsed
      }
    }
    return try result.mapError(SSHError.hostKey).get().known
  }

  /// Appends a key to a file in a single write, and invalidates the cache.
  func append(_ key: HostKey, name: String, to path: String) async throws(SSHError) {
    let line = "\(name) \(key.algorithm) \(Base64.encode(key.blob))\n"
    let result = await blocking { () -> Result<Void, HostKeyProblem> in
      defer { self.cache.withLock { $0 = [:] } }
      return Self.append(line, to: path)
    }
    try result.mapError(SSHError.hostKey).get()
  }

  private static func parse(_ paths: [String]) -> Result<KnownHosts, HostKeyProblem> {
    var known = KnownHosts()
    for path in paths {
      switch Result(catching: { () throws(SystemError) in
        try LocalFile.read(path, limit: 64 * 1024 * 1024)
      }) {
      // Reject a file with NUL bytes. If it were skipped, its hosts would be unknown and could be accepted with any
      // key.
      case .success(let bytes?) where bytes.contains(0):
        return .failure(
          .unreadable(path: path, reason: "the file is not UTF-8 text (it may be UTF-16)"))
      case .success(let bytes?):
        // Strip a byte-order mark, which would prevent the first entry from matching.
        known.add(String(decoding: bytes, as: UTF8.self).withoutByteOrderMark, file: path)
      case .success(nil): continue
      case .failure(let failure):
        return .failure(.unreadable(path: path, reason: failure.reason))
      }
    }
    return .success(known)
  }

  private static func append(_ line: String, to path: String) -> Result<Void, HostKeyProblem> {
    func failed() -> Result<Void, HostKeyProblem> {
      .failure(.unwritable(path: path, reason: SystemError.current.reason))
    }
    if let slash = path.lastIndex(of: "/"), slash != path.startIndex {
      mkdir(String(path[..<slash]), 0o700)
    }
    let descriptor = open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { return failed() }
    defer { close(descriptor) }
    // Closing the descriptor releases the lock.
    guard flock(descriptor, LOCK_EX) == 0 else { return failed() }
    // Add a newline first if the last line is unterminated.
    var last: UInt8 = UInt8(ascii: "\n")
    let end = lseek(descriptor, 0, SEEK_END)
    if end > 0 { pread(descriptor, &last, 1, end - 1) }
    let text = Array(((last == UInt8(ascii: "\n") ? "" : "\n") + line).utf8)
    guard write(descriptor, text, text.count) == text.count else { return failed() }
    return .success(())
  }
}
