import Glibc

/// Operations on local files; every call may block.
package enum LocalFile {
  /// Returns the contents of a file; nil if it does not exist.
  ///
  /// - Throws: The system error, or `EFBIG` if the file is larger than `limit`.
  package static func read(_ path: String, limit: Int = .max) throws(SystemError) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
      guard errno == ENOENT || errno == ENOTDIR else { throw .current }
      return nil
    }
    defer { close(descriptor) }
    return try read(descriptor, limit: limit)
  }

  /// Returns nil if the file cannot be read, or is not UTF-8.
  package static func text(_ path: String) -> String? {
    (try? read(path)).flatMap { String(validating: $0, as: UTF8.self) }
  }

  /// Resolves symlinks; returns nil if the path does not exist.
  package static func realPath(_ path: String) -> String? {
    guard let real = realpath(path, nil) else { return nil }
    defer { free(real) }
    return String(cString: real)
  }

  /// Reads from a file descriptor until end of file.
  package static func read(
    _ descriptor: Int32, limit: Int = .max
  ) throws(SystemError) -> [UInt8] {
    var status = stat()
    let size = fstat(descriptor, &status) == 0 ? Int(status.st_size) : 0
    guard size <= limit else { throw SystemError(code: EFBIG) }
    var bytes: [UInt8] = []
    // Make the buffer one byte larger than the file, so that the first read reaches end of file.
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

  /// Reads up to `limit` bytes at an offset; returns no bytes at end of file.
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

  /// Creates a new file and flushes it to disk; a partly written file is removed on failure.
  package static func create(
    _ path: String, _ bytes: some Collection<UInt8>, mode: UInt32 = 0o600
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
    flushParentDirectory(of: path)
  }

  /// Appends to an existing file.
  package static func append(_ bytes: [UInt8], to path: String) throws(SystemError) {
    let descriptor = open(path, O_WRONLY | O_APPEND | O_CLOEXEC)
    guard descriptor >= 0 else { throw .current }
    defer { close(descriptor) }
    try write(bytes, to: descriptor)
  }

  package static func remove(_ path: String) throws(SystemError) {
    guard unlink(path) == 0 else { throw .current }
  }

  /// Replaces a file atomically; a failure leaves the old content in place.
  package static func replace(
    _ path: String, with bytes: some Collection<UInt8>, mode: UInt32 = 0o600
  ) throws(SystemError) {
    let draft = temporaryPath(of: path, "new")
    try create(draft, bytes, mode: mode)
    do throws(SystemError) {
      try move(draft, to: path)
    } catch {
      unlink(draft)
      throw error
    }
  }

  /// Sets the mode of a temporary file, flushes it to disk, and then renames it to `path`.
  package static func publish(
    _ draft: String, as path: String, mode: UInt32
  ) throws(SystemError) {
    let descriptor = open(draft, O_RDWR | O_CLOEXEC)
    guard descriptor >= 0 else { throw .current }
    defer { close(descriptor) }
    guard fchmod(descriptor, mode) == 0, fsync(descriptor) == 0 else { throw .current }
    try move(draft, to: path)
  }

  /// Renames a file, replacing any existing destination, and flushes the directory.
  package static func move(_ path: String, to other: String) throws(SystemError) {
    guard rename(path, other) == 0 else { throw .current }
    flushParentDirectory(of: other)
  }

  /// Returns a random temporary path in the same directory as `path`.
  package static func temporaryPath(of path: String, _ purpose: String) -> String {
    let (folder, name) = splitPath(of: path)
    let nonce = String(UInt32.random(in: .min ... .max), radix: 16)
    return "\(folder)/.\(name).helix-\(purpose)-\(nonce)"
  }

  /// Creates a directory and its missing parents.
  ///
  /// - Returns: false if the directory already existed.
  @discardableResult
  package static func createDirectory(_ path: String, mode: UInt32 = 0o700) throws(SystemError)
    -> Bool
  {
    if mkdir(path, mode) == 0 { return true }
    let error = SystemError.current
    if error.code == EEXIST { return false }
    guard error.code == ENOENT, path.contains("/") else { throw error }
    try createDirectory(splitPath(of: path).folder, mode: mode)
    guard mkdir(path, mode) == 0 || errno == EEXIST else { throw .current }
    return true
  }

  /// Creates a directory and its missing parents, with the mode that the umask allows.
  ///
  /// - Throws: The system error, or `EEXIST` if the path is not a directory.
  package static func createSharedDirectory(_ path: String) throws(SystemError) {
    try createDirectory(path, mode: 0o777)
    guard isDirectory(path) else { throw SystemError(code: EEXIST) }
  }

  /// Returns whether a path is a directory or a symbolic link to one.
  package static func isDirectory(_ path: String) -> Bool {
    var status = stat()
    return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
  }

  /// Makes git ignore everything in a directory, unless it already has a `.gitignore`.
  package static func ignoreInGit(_ folder: String) throws(SystemError) {
    do {
      try create("\(folder)/.gitignore", Array("*\n".utf8))
    } catch {
      guard error.code == EEXIST else { throw error }
    }
  }

  /// Returns the unsorted entry names of a directory; empty if it cannot be read.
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

  /// The current working directory.
  package static var workingFolder: String {
    guard let path = getcwd(nil, 0) else { return "/" }
    defer { free(path) }
    return String(cString: path)
  }

  private static func splitPath(of path: String) -> (folder: String, name: String) {
    guard let slash = path.lastIndex(of: "/") else { return (".", path) }
    let folder = slash == path.startIndex ? "/" : String(path[..<slash])
    return (folder, String(path[path.index(after: slash)...]))
  }

  /// Flushes a file's parent directory, which makes a creation or rename durable.
  package static func flushParentDirectory(of path: String) {
    let descriptor = open(splitPath(of: path).folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    fsync(descriptor)
    close(descriptor)
  }
}

/// File metadata that changes when the file is modified or replaced.
package struct FileStamp: Hashable, Sendable {
  private let statFields: [Int]

  package var text: String { statFields.map(String.init).joined(separator: " ") }

  /// Reads a file's metadata; returns nil if the file does not exist.
  package init?(_ path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    statFields = [
      Int(status.st_dev), Int(bitPattern: UInt(status.st_ino)), Int(status.st_size),
      status.st_mtim.tv_sec, status.st_mtim.tv_nsec, status.st_ctim.tv_sec,
      status.st_ctim.tv_nsec,
    ]
  }
}

/// An inter-process lock based on flock(2), which the kernel releases when the holder exits.
package enum FileLock {
  /// Runs `body` while holding the lock exclusively.
  ///
  /// The lock file is never removed, because two processes could then lock different files with the same path.
  ///
  /// - Parameters:
  ///   - path: The lock file, which is created if it is missing.
  ///   - mode: The mode of a new lock file.
  ///   - limit: The maximum time to wait for the lock.
  ///   - body: Receives the file descriptor, so that it can record the holder in the file.
  /// - Returns: The result of `body`; nil if the wait timed out or the task was cancelled.
  /// - Throws: a `SystemError` if the file cannot be locked, or the error of `body`.
  package static func withLock<Value>(
    _ path: String, mode: UInt32 = 0o600, within limit: Duration = .zero,
    _ body: (_ file: Int32) async throws -> Value
  ) async throws -> Value? {
    let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, mode)
    guard file >= 0 else { throw SystemError.current }
    defer {
      // Unlock explicitly: a child that is being spawned shares the descriptor, and would briefly keep the lock.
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
