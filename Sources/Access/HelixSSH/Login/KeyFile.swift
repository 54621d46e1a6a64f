private import CLibSSH2
import Glibc
import HelixModel
import HelixSystem

/// A private key file, or the public key file of a key in ssh-agent.
struct KeyFile: Sendable {
  let path: String
  /// The public key, if available from the file or its `.pub` file.
  let publicKey: HostKey?
  /// The certificate from the matching `-cert.pub` file.
  let certificate: Certificate?
  let secret: Secret

  /// The state of the private key.
  enum Secret: Sendable {
    case unencrypted(PrivateKey)
    /// The key is encrypted; the passphrase is requested only if a server accepts the public key.
    case locked(ParsedKeyFile)
    /// The private key is on a hardware token.
    case hardware
    /// Only the public key is available, so an agent must sign.
    case absent
  }

  /// Reads a key file; returns nil if it does not exist.
  static func load(_ path: String) -> Result<KeyFile?, KeyFileProblem> {
    let companionKey = publicKey(in: path + ".pub")
    let certificate = publicKey(in: path + "-cert.pub")
      .flatMap { Certificate($0, path: path + "-cert.pub") }
    func file(_ key: HostKey?, _ secret: Secret) -> KeyFile {
      KeyFile(path: path, publicKey: key, certificate: certificate, secret: secret)
    }
    do throws(KeyFileProblem) {
      guard let text = try read(path) else {
        return .success(companionKey.map { file($0, .absent) })
      }
      if let key = text.withBytes({ publicKey(line: $0) }) { return .success(file(key, .absent)) }
      if let problem = permissionProblem(path) { return .failure(problem) }
      let key = try ParsedKeyFile(text, path: path)
      if key.publicKey?.isHardware == true { return .success(file(key.publicKey, .hardware)) }
      guard !key.isLocked else {
        return .success(file(key.publicKey ?? companionKey, .locked(key)))
      }
      do throws(ParsedKeyFile.DecodingFailure) {
        let secret = try key.key(passphrase: nil)
        return .success(file(secret.publicKey, .unencrypted(secret)))
      } catch .problem(let problem) {
        return .failure(problem)
      } catch {
        return .failure(.malformed(path: path))
      }
    } catch {
      return .failure(error)
    }
  }

  /// Reads a file into memory that is wiped after use; returns nil if the file does not exist.
  private static func read(_ path: String) throws(KeyFileProblem) -> SecretBuffer? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
      if errno == ENOENT || errno == ENOTDIR { return nil }
      throw .unreadable(path: path, reason: SystemError.current.reason)
    }
    defer { close(descriptor) }
    var code: Int32 = 0
    let text = SecretBuffer(capacity: 1024 * 1024) { memory in
      var count = 0
      while count < memory.count {
        let got = Glibc.read(
          descriptor, memory.baseAddress?.advanced(by: count), memory.count - count)
        if got == 0 { return count }
        if got < 0, errno == EINTR { continue }
        guard got > 0 else { break }
        count += got
      }
      code = count == memory.count ? EFBIG : errno
      return nil
    }
    if let text { return text }
    throw .unreadable(path: path, reason: SystemError(code: code).reason)
  }

  /// Returns an error if other users can access a key file.
  ///
  /// As in OpenSSH, only files owned by the current user are checked.
  private static func permissionProblem(_ path: String) -> KeyFileProblem? {
    var status = stat()
    guard stat(path, &status) == 0, status.st_uid == geteuid() else { return nil }
    let open = status.st_mode & 0o077
    return open == 0 ? nil : .tooOpen(path: path, mode: status.st_mode & 0o777)
  }

  /// Reads the public key from a file such as `id_ed25519.pub`.
  static func publicKey(in path: String) -> HostKey? {
    guard let bytes = try? LocalFile.read(path, limit: 64 * 1024) else { return nil }
    return publicKey(line: bytes)
  }

  /// Parses a line such as `ssh-ed25519 AAAA… comment`.
  private static func publicKey(line: some Collection<UInt8>) -> HostKey? {
    guard line.first != UInt8(ascii: "-") else { return nil }
    let fields = String(decoding: line.prefix(64 * 1024), as: UTF8.self)
      .split(maxSplits: 2) { $0 == " " || $0 == "\t" || $0.isNewline }
    guard fields.count >= 2, let blob = Base64.decode(fields[1]) else { return nil }
    let key = HostKey(blob: blob)
    return key.algorithm == fields[0] ? key : nil
  }
}
