package import Glibc

/// Files of this machine; every call may block.
package enum LocalFile {
  /// The whole file; nil when there is none.
  ///
  /// - Throws: What the system says, or `EFBIG` when it is larger than the limit.
  package static func read(_ path: String, limit: Int = .max) throws(SystemError) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
      guard errno == ENOENT || errno == ENOTDIR else { throw .current }
      return nil
    }
    defer { close(descriptor) }
    return try read(descriptor, limit: limit)
  }

  /// All that is left to read of an open file.
  package static func read(
    _ descriptor: Int32, limit: Int = .max
  ) throws(SystemError) -> [UInt8] {
    var status = stat()
    let size = fstat(descriptor, &status) == 0 ? Int(status.st_size) : 0
    guard size <= limit else { throw SystemError(code: EFBIG) }
    var bytes: [UInt8] = []
    // One more than there should be, so that the end shows at once.
    var buffer = [UInt8](repeating: 0, count: max(4096, min(size + 1, 1 << 20)))
    bytes.reserveCapacity(size)
    while true {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw .current }
      guard count > 0 else { return bytes }
      guard count <= limit - bytes.count else { throw SystemError(code: EFBIG) }
      bytes += buffer[..<count]
    }
  }

  /// Some bytes from a place in an open file; none at its end.
  package static func chunk(
    of descriptor: Int32, at offset: Int, limit: Int
  ) throws(SystemError) -> [UInt8] {
    var code: Int32 = 0
    let bytes = [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
      var got = -1
      repeat {
        got = pread(descriptor, buffer.baseAddress, limit, off_t(offset))
      } while got < 0 && errno == EINTR
      if got < 0 { code = errno }
      count = max(0, got)
    }
    guard code == 0 else { throw SystemError(code: code) }
    return bytes
  }

  /// Writes all bytes to an open file.
  package static func write(
    _ bytes: some Collection<UInt8>, to descriptor: Int32
  ) throws(SystemError) {
    var rest = Array(bytes)[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw .current }
      rest = rest.dropFirst(count)
    }
  }

  /// Makes a file that was not there, flushed to the disk; nothing is left of one that fails.
  package static func create(
    _ path: String, _ bytes: some Collection<UInt8>, mode: mode_t = 0o600
  ) throws(SystemError) {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw .current }
    defer { close(descriptor) }
    do throws(SystemError) {
      try write(bytes, to: descriptor)
      guard fchmod(descriptor, mode) == 0, fsync(descriptor) == 0 else { throw .current }
    } catch {
      unlink(path)
      throw error
    }
    flushFolder(of: path)
  }

  /// Adds to the end of a file.
  package static func append(_ bytes: [UInt8], to path: String) throws(SystemError) {
    let descriptor = open(path, O_WRONLY | O_APPEND | O_CLOEXEC)
    guard descriptor >= 0 else { throw .current }
    defer { close(descriptor) }
    try write(bytes, to: descriptor)
  }

  package static func remove(_ path: String) throws(SystemError) {
    guard unlink(path) == 0 else { throw .current }
  }

  /// Replaces a file in one move: whoever reads it sees the old content or the new, and a failure
  /// leaves the old.
  package static func replace(
    _ path: String, with bytes: some Collection<UInt8>, mode: mode_t = 0o600
  ) throws(SystemError) {
    let draft = sibling(of: path, "new")
    try create(draft, bytes, mode: mode)
    do throws(SystemError) {
      try move(draft, to: path)
    } catch {
      unlink(draft)
      throw error
    }
  }

  /// Gives a finished file its mode and its name, on disk before it has that.
  package static func publish(
    _ draft: String, as path: String, mode: mode_t
  ) throws(SystemError) {
    let descriptor = open(draft, O_RDWR | O_CLOEXEC)
    guard descriptor >= 0 else { throw .current }
    defer { close(descriptor) }
    guard fchmod(descriptor, mode) == 0, fsync(descriptor) == 0 else { throw .current }
    try move(draft, to: path)
  }

  /// Gives a file another name, over whatever has it, and has the disk know of it.
  package static func move(_ path: String, to other: String) throws(SystemError) {
    guard rename(path, other) == 0 else { throw .current }
    flushFolder(of: other)
  }

  /// A name beside a file that nobody else takes.
  package static func sibling(of path: String, _ purpose: String) -> String {
    let (folder, name) = halves(of: path)
    let nonce = String(UInt32.random(in: .min ... .max), radix: 16)
    return "\(folder)/.\(name).helix-\(purpose)-\(nonce)"
  }

  /// Makes a folder that only its owner may read, with the folders above it.
  ///
  /// - Returns: whether it was not there yet.
  @discardableResult
  package static func createFolder(_ path: String) throws(SystemError) -> Bool {
    if mkdir(path, 0o700) == 0 { return true }
    let error = SystemError.current
    if error.code == EEXIST { return false }
    guard error.code == ENOENT, path.contains("/") else { throw error }
    try createFolder(halves(of: path).folder)
    guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw .current }
    return true
  }

  /// Makes git ignore everything in a directory, unless it already has a `.gitignore`.
  package static func ignoreInGit(_ folder: String) throws(SystemError) {
    do {
      try create("\(folder)/.gitignore", Array("*\n".utf8))
    } catch {
      guard error.code == EEXIST else { throw error }
    }
  }

  /// The names of everything in a folder, unsorted; none when it cannot be read.
  package static func names(in folder: String) -> [String] {
    guard let stream = opendir(folder) else { return [] }
    defer { closedir(stream) }
    var names: [String] = []
    while let entry = readdir(stream) {
      names.append(
        withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
          String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        })
    }
    return names.filter { $0 != "." && $0 != ".." }
  }

  /// Where relative paths start.
  package static var workingFolder: String {
    guard let path = getcwd(nil, 0) else { return "/" }
    defer { free(path) }
    return String(cString: path)
  }

  private static func halves(of path: String) -> (folder: String, name: String) {
    guard let slash = path.lastIndex(of: "/") else { return (".", path) }
    let folder = slash == path.startIndex ? "/" : String(path[..<slash])
    return (folder, String(path[path.index(after: slash)...]))
  }

  /// A name is on disk only when its folder is.
  package static func flushFolder(of path: String) {
    let descriptor = open(halves(of: path).folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    fsync(descriptor)
    close(descriptor)
  }
}

/// What tells a file from an earlier state of it, and from another one in its place.
package struct FileStamp: Hashable, Sendable {
  private let numbers: [Int]

  package var text: String { numbers.map(String.init).joined(separator: " ") }

  /// Nil when there is no file.
  package init?(_ path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    numbers = [
      Int(status.st_dev), Int(bitPattern: UInt(status.st_ino)), Int(status.st_size),
      status.st_mtim.tv_sec, status.st_mtim.tv_nsec, status.st_ctim.tv_sec,
      status.st_ctim.tv_nsec,
    ]
  }
}

/// A lock on a file among processes, by flock(2): the kernel gives it back when its holder dies.
package enum FileLock {
  /// Does something while no other process holds the lock.
  ///
  /// The lock's file stays: to remove it would let two processes hold two files of one name.
  ///
  /// - Parameters:
  ///   - path: The lock's file, made if it is not there.
  ///   - mode: The mode that it is made with.
  ///   - limit: How long another process may have it.
  ///   - body: Gets the open file, to write into it who holds the lock.
  /// - Returns: Nil when another process still has it after the limit, or the task was cancelled.
  /// - Throws: a `SystemError` when the file cannot be locked, or what the body throws.
  package static func holding<Value>(
    _ path: String, mode: mode_t = 0o600, within limit: Duration = .zero,
    _ body: (_ file: Int32) async throws -> Value
  ) async throws -> Value? {
    let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, mode)
    guard file >= 0 else { throw SystemError.current }
    defer {
      // A child that is just being started still shares the file: closing ours would leave the lock
      // to it for a moment.
      _ = flock(file, LOCK_UN)
      close(file)
    }
    let deadline = ContinuousClock.now + limit
    while flock(file, LOCK_EX | LOCK_NB) != 0 {
      let error = SystemError.current
      if error.code == EINTR { continue }
      guard error.code == EWOULDBLOCK else { throw error }
      guard ContinuousClock.now < deadline, !Task.isCancelled else { return nil }
      try? await Task.sleep(for: .milliseconds(20))
    }
    return try await body(file)
  }
}
