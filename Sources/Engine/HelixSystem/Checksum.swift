import Crypto
import Glibc
import HelixModel

extension LocalFile {
  /// Returns the SHA-256 of an open file, which is read in chunks.
  package static func sha256(of descriptor: Int32) throws(SystemError) -> String {
    var hash = SHA256()
    var offset: Int = 0
    while case let piece = try chunk(of: descriptor, at: offset, limit: 1 << 20), !piece.isEmpty {
      hash.update(data: piece)
      offset += piece.count
    }
    return hexadecimal(hash.finalize())
  }

  /// Returns nil if the file cannot be read.
  package static func sha256(at path: String) -> String? {
    let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    return try? sha256(of: descriptor)
  }
}
