internal import Glibc
internal import HelixHTTP
internal import HelixModel
internal import HelixSystem

/// Downloads one file with a known checksum from a mirror into the cache.
struct Download: Sendable {
  let artifact: ArtifactReference
  let source: RemoteFile
  let sum: String
  let cache: ArtifactCache
  let caFile: CAFile?
  /// The number of seconds to wait for data before a request times out.
  let idleTimeout: Int
  /// The path of the cached checksum list, shown in the error for a checksum mismatch.
  let checksumListPath: String

  /// The download size limit, which prevents an endless response from filling the disk.
  ///
  /// The limit is far above the size of any release file.
  private static let maximumSize = 8 << 30
  /// The number of bytes per range request.
  private static let rangeSize = 32 << 20
  /// The maximum number of times that one run resumes or restarts a download.
  private static let maximumRetries = 5

  /// The lock timeout, long enough for another run to finish a slow download.
  private static let lockTimeout = Duration.seconds(3600)

  /// Downloads the file unless it is cached, and returns its path.
  ///
  /// If several processes need the same file, only the lock holder downloads it. The rest use the cached copy.
  func run() async throws -> String {
    let (file, part, lock) = (cache.filePath(sum), cache.partialPath(sum), cache.lockPath(sum))
    for path in [file, lock] { try cache.createParentFolder(for: path) }
    do {
      let fetched = try await FileLock.withLock(lock, mode: 0o644, within: Self.lockTimeout) { _ in
        if let ready = await cache.verifiedPath(sum) { return ready }
        try await downloadAndVerify(to: part)
        try await cache.publish(part, as: file)
        return file
      }
      guard let fetched else { throw ArtifactDiagnostics.lockTimedOut(lock, for: Self.lockTimeout) }
      return fetched
    } catch let error as SystemError {
      throw ArtifactDiagnostics.cannotWrite(lock, code: error.code)
    }
  }

  /// Completes the partial download and verifies its checksum.
  private func downloadAndVerify(to part: String) async throws {
    if size(of: part) > 0, await blocking({ LocalFile.sha256(at: part) }) == sum { return }
    let wasResumed = try await downloadRanges(part)
    var found = await blocking { LocalFile.sha256(at: part) }
    if found != sum, wasResumed {
      // A resumed download may mix two versions of the file, so download it again from the start.
      unlink(part)
      _ = try await downloadRanges(part)
      found = await blocking { LocalFile.sha256(at: part) }
    }
    guard found == sum else {
      unlink(part)
      throw ArtifactDiagnostics.checksumMismatch(
        artifact, from: source, expected: sum, got: found, list: checksumListPath)
    }
  }

  /// Downloads the remaining ranges, and returns whether an interrupted download was resumed.
  private func downloadRanges(_ part: String) async throws -> Bool {
    var wasResumed = size(of: part) > 0
    var retries = 0
    while true {
      let before = size(of: part)
      do {
        let isComplete = try await Transfer.fetch(
          source.url, into: part, rangeSize: Self.rangeSize, caFile: caFile,
          idleTimeout: idleTimeout,
          limit: Self.maximumSize)
        if isComplete { return wasResumed }
        guard size(of: part) > before else { throw TransferFailure.staleRange }
      } catch TransferFailure.staleRange where retries < Self.maximumRetries {
        unlink(part)
        retries += 1
      } catch TransferFailure.connectionFailed
        where size(of: part) > before && retries < Self.maximumRetries
      {
        wasResumed = true
        retries += 1
      } catch let failure as TransferFailure {
        throw ArtifactDiagnostics.transferFailed(
          failure, of: artifact.file, from: source, into: part)
      }
    }
  }

  private func size(of path: String) -> Int {
    var status = stat()
    return stat(path, &status) == 0 ? Int(status.st_size) : 0
  }
}
