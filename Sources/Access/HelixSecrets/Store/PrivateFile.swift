internal import Glibc
internal import HelixModel
internal import HelixSystem

/// Reads small files that only their owner can access.
enum PrivateFile {
  /// The reason a file cannot be used as a secret.
  enum Problem: Error {
    case missing
    case notRegular
    case shared(mode: Int)
    case tooLarge
    case failed(Int32)
  }

  /// The size limit, which far exceeds any secret used in a config file or environment variable.
  static let maxSize = 65_536

  /// Reads a regular file whose mode is 0600 or stricter.
  static func read(_ path: String) throws(Problem) -> [UInt8] {
    // O_NONBLOCK: opening a named pipe would otherwise wait for its writer.
    let descriptor = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { throw problem(errno) }
    defer { close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw .failed(errno) }
    guard status.st_mode & S_IFMT == S_IFREG else { throw .notRegular }
    guard status.st_mode & 0o077 == 0 else { throw .shared(mode: Int(status.st_mode & 0o777)) }
    do {
      return try LocalFile.read(descriptor, limit: maxSize)
    } catch {
      throw error.code == EFBIG ? .tooLarge : .failed(error.code)
    }
  }

  private static func problem(_ code: Int32) -> Problem {
    switch code {
    case ENOENT, ENOTDIR: .missing
    // `open` fails with ELOOP for a symlink (because of O_NOFOLLOW) and with ENXIO for a socket.
    case ELOOP, ENXIO: .notRegular
    default: .failed(code)
    }
  }
}

extension PrivateFile {
  /// Returns the diagnostic for a file that cannot be used as a secret.
  static func diagnostic(for problem: Problem, at path: String) -> Diagnostic {
    switch problem {
    case .missing:
      Diagnostic("\(path) does not exist")
    case .notRegular:
      Diagnostic(
        "\(path) is not a regular file", reason: "secrets are read only from regular files",
        remedy: "replace it with a regular file with mode 600")
    case .shared(let mode):
      Diagnostic(
        "\(path) is accessible to other users (mode \(String(mode, radix: 8)))",
        reason: "a secret must be accessible only to its owner",
        remedy: "\(.shell("chmod 600 \(shellQuoted(path))"))")
    case .tooLarge:
      Diagnostic(
        "\(path) is larger than \(maxSize / 1024) KiB",
        reason: "that is too large for a token or password; it may be the wrong file",
        remedy: "store only the secret's value in the file")
    case .failed(let code):
      Diagnostic(
        "cannot read \(path): \(String(cString: strerror(code)))",
        remedy: "check that the user who runs helix-infra owns the file:"
          + " \(.shell("ls -l \(shellQuoted(path))"))")
    }
  }
}
