private import CLibSSH2
import Glibc
import HelixModel
import HelixSystem

/// A registry of the local files being uploaded, so that each file is read once for all hosts.
actor SharedFiles {
  private struct WeakFile {
    weak var file: SharedFile?
  }

  private var openFiles: [SharedFile.Identity: WeakFile] = [:]

  /// Opens a file, or returns the existing instance if another upload is still using the file.
  func file(at path: String) async throws(SSHError) -> SharedFile {
    let (descriptor, identity) = try await readLocalInput(at: path) { SharedFile.open(path) }
    if let file = openFiles[identity]?.file {
      close(descriptor)
      return file
    }
    let file = SharedFile(path, descriptor, identity)
    openFiles = openFiles.filter { $0.value.file != nil }
    openFiles[identity] = WeakFile(file: file)
    return file
  }
}

/// A local file that is being uploaded to one or more hosts.
///
/// All hosts share a cache of recently read and compressed pieces. If a slow host needs an evicted piece, the piece is
/// read again. A slow host therefore does not delay other hosts or increase memory use.
actor SharedFile {
  /// The block size in bytes; an interrupted transfer resumes at a block boundary.
  static let blockSize = 4 * 1024 * 1024
  /// The number of bytes that are read, compressed and cached as a unit.
  static let pieceSize = 256 * 1024
  static let piecesPerBlock = blockSize / pieceSize
  /// The maximum number of cached pieces.
  private static let cacheCapacity = 32
  /// The number of bytes used to estimate compressibility.
  private static let sampleSize = 64 * 1024

  /// Identifies a version of a file by device, inode, size and modification time.
  struct Identity: Hashable, Sendable {
    fileprivate let device: UInt
    fileprivate let inode: UInt
    let size: Int
    fileprivate let modificationTime: [Int]

    fileprivate init?(_ descriptor: Int32) {
      var status = stat()
      guard fstat(descriptor, &status) == 0 else { return nil }
      device = UInt(status.st_dev)
      inode = UInt(status.st_ino)
      size = Int(status.st_size)
      modificationTime = [status.st_mtim.tv_sec, status.st_mtim.tv_nsec]
    }
  }

  /// The cache key of a piece.
  private struct PieceKey: Hashable {
    let number: Int
    /// The zlib level; nil for uncompressed data.
    let level: Int?
  }

  nonisolated let path: String
  nonisolated let identity: Identity
  nonisolated var size: Int { identity.size }
  nonisolated var pieceCount: Int { (size + Self.pieceSize - 1) / Self.pieceSize }
  private let descriptor: Int32
  private var cache: [PieceKey: Task<Result<[UInt8], SSHError>, Never>] = [:]
  /// The cache keys, least recently used first.
  private var evictionOrder: [PieceKey] = []
  private var samples: [Int: [Compression.Sample]] = [:]
  /// The number of pieces read from disk.
  private(set) var readCount = 0

  fileprivate init(_ path: String, _ descriptor: Int32, _ identity: Identity) {
    self.path = path
    self.descriptor = descriptor
    self.identity = identity
  }

  deinit { close(descriptor) }

  fileprivate static func open(_ path: String) -> Result<(Int32, Identity), SystemError> {
    // Without O_NONBLOCK, opening a named pipe would block.
    let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { return .failure(.current) }
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      let identity = Identity(descriptor)
    else {
      let code = status.st_mode & S_IFMT == S_IFDIR ? EISDIR : EINVAL
      close(descriptor)
      return .failure(SystemError(code: code))
    }
    return .success((descriptor, identity))
  }
}

extension SharedFile {
  /// Returns a piece at the given compression level, and prefetches the next piece.
  func piece(_ number: Int, level: Int?) async throws(SSHError) -> [UInt8] {
    let task = task(for: PieceKey(number: number, level: level))
    if number + 1 < pieceCount { _ = self.task(for: PieceKey(number: number + 1, level: level)) }
    return try await task.value.get()
  }

  private func task(for key: PieceKey) -> Task<Result<[UInt8], SSHError>, Never> {
    if let task = cache[key] {
      evictionOrder.removeAll { $0 == key }
      evictionOrder.append(key)
      return task
    }
    readCount += 1
    let task = Task {
      let range = self.range(ofPiece: key.number)
      return await self.read(range) { bytes in
        key.level.map { Compression.gzip(bytes, level: $0) } ?? bytes
      }
    }
    cache[key] = task
    evictionOrder.append(key)
    if evictionOrder.count > Self.cacheCapacity { cache[evictionOrder.removeFirst()] = nil }
    return task
  }

  private nonisolated func range(ofPiece number: Int) -> Range<Int> {
    let start = number * Self.pieceSize
    return start..<min(size, start + Self.pieceSize)
  }

  /// Reads a range outside the event loops; fails if the file has changed since it was opened.
  private nonisolated func read<Value: Sendable>(
    _ range: Range<Int>, _ use: @escaping @Sendable ([UInt8]) -> Value
  ) async -> Result<Value, SSHError> {
    let (descriptor, path, identity) = (descriptor, path, identity)
    return await blocking {
      var bytes: [UInt8] = []
      while bytes.count < range.count {
        do throws(SystemError) {
          let chunk = try LocalFile.chunk(
            of: descriptor, at: range.lowerBound + bytes.count, limit: range.count - bytes.count)
          guard !chunk.isEmpty else { return .failure(.upload(.changed(path: path))) }
          bytes = bytes.isEmpty ? chunk : bytes + chunk
        } catch {
          return .failure(.inputUnreadable(path: path, reason: error.reason))
        }
      }
      guard Identity(descriptor) == identity else { return .failure(.upload(.changed(path: path))) }
      return .success(use(bytes))
    }
  }
}

// MARK: - Samples and checksums

extension SharedFile {
  /// Measures a piece's compression ratio and speed at each level.
  func samples(ofPiece number: Int) async throws(SSHError) -> [Compression.Sample] {
    if let known = samples[number] { return known }
    let start = number * Self.pieceSize
    let result = await read(start..<min(size, start + Self.sampleSize)) { bytes in
      Compression.levels.map { Compression.sample(bytes, level: $0) }
    }
    let found = try result.get()
    samples[number] = found
    return found
  }

  /// Returns the number of leading blocks whose checksums match `sums`.
  func matchingBlockCount(with sums: [String]) async throws(SSHError) -> Int {
    for (number, sum) in sums.enumerated() {
      let start = number * Self.blockSize
      guard start + Self.blockSize <= size else { return number }
      let own = await read(start..<start + Self.blockSize) { HelixModel.sha256(of: $0) }
      guard try own.get() == sum else { return number }
    }
    return sums.count
  }

  /// Returns the SHA-256 of the whole file.
  func checksum() async throws(SSHError) -> String {
    let descriptor = descriptor
    return try await readLocalInput(at: path) {
      Result { () throws(SystemError) in try LocalFile.sha256(of: descriptor) }
    }
  }
}
