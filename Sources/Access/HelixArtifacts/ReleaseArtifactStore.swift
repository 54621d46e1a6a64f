internal import FoundationEssentials
internal import Glibc
internal import HelixHTTP
package import HelixModel
internal import HelixSystem

/// Provides release files from a mirror or a directory, verified against the release's checksums.
///
/// Releases are immutable, so downloaded files and checksum lists are cached and later used without network access.
package struct ReleaseArtifactStore: ArtifactStore {
  private enum Origin {
    case mirror(ReleaseMirror)
    case folder(String)
  }

  private let origin: Origin
  private let cache: ArtifactCache
  private let idleTimeout: Int
  private let caFile: CAFile?
  private let checksumTasks = SharedWork<String>()
  private let fileTasks = SharedWork<String>()

  /// - Parameters:
  ///   - origin: The source of release files.
  ///   - cache: The cache directory; see `defaultCache(environment:)`.
  ///   - idleTimeout: The number of seconds to wait for data before a request times out.
  ///   - environment: The environment variables, which may specify a CA file.
  /// - Throws: a `Diagnostic` if the mirror URL is invalid.
  package init(
    origin: ArtifactOrigin, cache: String, idleTimeout: Int = 30,
    environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws(Diagnostic) {
    self.origin =
      switch origin {
      case .mirror(let address): .mirror(try ReleaseMirror(address))
      case .folder(let path): .folder(HomeDirectory.expandForAnyUser(path))
      }
    self.cache = ArtifactCache(folder: cache)
    self.idleTimeout = idleTimeout
    caFile = CAFile(environment: environment)
  }

  /// Returns the cache directory according to the XDG Base Directory Specification.
  package static func defaultCache(environment: [String: String]) -> String {
    let named = environment["XDG_CACHE_HOME"] ?? ""
    // The specification requires relative paths to be ignored.
    let base = named.hasPrefix("/") ? named : "\(homeDirectory(environment))/.cache"
    return "\(base)/helix-infra/artifacts"
  }

  private static func homeDirectory(_ environment: [String: String]) -> String {
    let named = environment["HOME"] ?? ""
    return named.isEmpty ? HomeDirectory.path : named
  }

  package func checksum(of artifact: ArtifactReference) async throws -> String {
    do {
      return try await findChecksum(of: artifact)
    } catch let missing as MissingArtifact {
      throw missing.diagnostic
    }
  }

  private func findChecksum(of artifact: ArtifactReference) async throws -> String {
    try checkNames(artifact)
    return try await checksumTasks.value(sharedWorkKey(artifact)) {
      switch origin {
      case .mirror(let mirror): try await checksumFromMirror(artifact, mirror)
      case .folder(let folder): try checksumFromFolder(artifact, folder)
      }
    }
  }

  package func file(of artifact: ArtifactReference) async throws -> String {
    let sum = try await checksum(of: artifact)
    switch origin {
    case .mirror(let mirror):
      let download = Download(
        artifact: artifact, source: try mirror.remoteFile(of: artifact.file, in: artifact.release),
        sum: sum, cache: cache, caFile: caFile, idleTimeout: idleTimeout,
        checksumListPath: listPath(artifact, mirror))
      return try await fileTasks.value(sum) { try await download.run() }
    case .folder(let folder):
      return try await fileTasks.value(sharedWorkKey(artifact)) {
        try await verifiedLocalFile(artifact, folder, sum: sum)
      }
    }
  }

  private func sharedWorkKey(_ artifact: ArtifactReference) -> String {
    "\(artifact.release)/\(artifact.checksums)/\(artifact.file)"
  }

  /// Rejects names that are unsafe as path components.
  private func checkNames(_ artifact: ArtifactReference) throws(Diagnostic) {
    for name in [artifact.release, artifact.file, artifact.checksums] {
      guard !name.isEmpty, !name.hasPrefix("."),
        !name.utf8.contains(where: { $0 == 0x2F || $0 < 0x20 })
      else { throw ArtifactDiagnostics.invalidName(name) }
    }
  }
}

// MARK: - Optional artifacts

/// The error of a source that answers, but does not have an artifact.
private struct MissingArtifact: Error {
  let diagnostic: Diagnostic
}

extension ReleaseArtifactStore {
  package enum Availability: Sendable, Equatable {
    case available(checksum: String)
    case missing
    /// The source is unreachable, slow or denies access.
    case unknown
  }

  /// Looks up an artifact's checksum, and gives up after `limit`.
  ///
  /// A task group would wait for the cancelled lookup, and libcurl cannot interrupt the resolution of a host name.
  package func availability(
    of artifact: ArtifactReference, within limit: Duration = .seconds(5)
  ) async -> Availability {
    let (results, continuation) = AsyncStream<Availability>.makeStream()
    let lookup = Task {
      do {
        continuation.yield(.available(checksum: try await findChecksum(of: artifact)))
      } catch {
        continuation.yield(error is MissingArtifact ? .missing : .unknown)
      }
    }
    let timer = Task {
      try? await Task.sleep(for: limit)
      continuation.finish()
    }
    defer {
      lookup.cancel()
      timer.cancel()
    }
    return await results.first { _ in true } ?? .unknown
  }
}

// MARK: - Checksum lists from a mirror

extension ReleaseArtifactStore {
  private func listPath(_ artifact: ArtifactReference, _ mirror: ReleaseMirror) -> String {
    cache.checksumListPath(artifact.checksums, release: artifact.release, mirror: mirror.displayURL)
  }

  /// Returns an artifact's checksum from the cached checksum list.
  ///
  /// If the cached list is invalid or lacks the artifact, downloads the list from the mirror.
  private func checksumFromMirror(
    _ artifact: ArtifactReference, _ mirror: ReleaseMirror
  ) async throws -> String {
    let path = listPath(artifact, mirror)
    if let text = LocalFile.text(path),
      let sum = (try? ChecksumList(text))?[artifact.file]
    {
      return sum
    }
    let source = try mirror.remoteFile(of: artifact.checksums, in: artifact.release)
    return try await downloadChecksum(artifact, source, keptAs: path)
  }

  /// Downloads the checksum list, caches it if it is valid, and returns the artifact's checksum.
  private func downloadChecksum(
    _ artifact: ArtifactReference, _ source: RemoteFile, keptAs path: String
  ) async throws -> String {
    // Concurrent runs each write their own temporary file, and the last rename wins.
    let draft = "\(path).\(getpid()).\(UInt32.random(in: .min ... .max))"
    try cache.createParentFolder(for: draft)
    defer { unlink(draft) }
    do {
      _ = try await Transfer.fetch(
        source.url, into: draft, caFile: caFile, idleTimeout: idleTimeout, limit: 1 << 20)
    } catch let failure as TransferFailure {
      let diagnostic = ArtifactDiagnostics.transferFailed(
        failure, of: artifact.checksums, from: source, into: draft)
      switch failure {
      case .status(404), .status(410): throw MissingArtifact(diagnostic: diagnostic)
      default: throw diagnostic
      }
    }
    let list = try readList(draft, shown: source.displayURL)
    try await cache.publish(draft, as: path)
    return try sum(of: artifact, in: list, shown: source.displayURL)
  }

  private func readList(_ path: String, shown: String) throws(Diagnostic) -> ChecksumList {
    let text = LocalFile.text(path)
    do {
      return try ChecksumList(text ?? "")
    } catch {
      throw ArtifactDiagnostics.malformedChecksumList(shown, line: error.line)
    }
  }

  private func sum(
    of artifact: ArtifactReference, in list: ChecksumList, shown: String
  ) throws(MissingArtifact) -> String {
    guard let sum = list[artifact.file] else {
      throw MissingArtifact(
        diagnostic: ArtifactDiagnostics.missingChecksum(artifact, in: shown, files: list.files))
    }
    return sum
  }
}

// MARK: - Local directory

extension ReleaseArtifactStore {
  private func checksumFromFolder(
    _ artifact: ArtifactReference, _ folder: String
  ) throws -> String {
    let path: String
    do throws(Diagnostic) {
      path = try existingPath(artifact.checksums, of: artifact, in: folder)
    } catch {
      // A directory that is absent itself, such as an unmounted share, is no evidence about the release.
      guard access(folder, X_OK) == 0 else { throw error }
      throw MissingArtifact(diagnostic: error)
    }
    return try sum(of: artifact, in: readList(path, shown: path), shown: path)
  }

  /// Verifies a file in the artifacts directory and returns its path, without copying it.
  private func verifiedLocalFile(
    _ artifact: ArtifactReference, _ folder: String, sum: String
  ) async throws -> String {
    let path = try existingPath(artifact.file, of: artifact, in: folder)
    guard let found = await blocking({ LocalFile.sha256(at: path) }) else {
      throw Diagnostic(
        "cannot read \(path)",
        remedy: "check its permissions: \(.shell("ls -l \(shellQuoted(path))"))")
    }
    guard found == sum else {
      throw ArtifactDiagnostics.localChecksumMismatch(path, expected: sum, got: found)
    }
    return path
  }

  private func existingPath(
    _ name: String, of artifact: ArtifactReference, in folder: String
  ) throws(Diagnostic) -> String {
    let path = "\(folder)/\(artifact.release)/\(name)"
    guard FileManager.default.fileExists(atPath: path) else {
      throw ArtifactDiagnostics.missingFile(path, release: artifact.release)
    }
    return path
  }
}

/// Shares one task among callers that need the same result, and caches the result.
///
/// An error is thrown to all waiting callers and is not cached. The task is cancelled only when every caller has been
/// cancelled. Until then, cancelled callers keep waiting.
actor SharedWork<Value: Sendable> {
  private struct Entry {
    let task: Task<Value, any Error>
    var waiterCount: Int
  }

  private var entries: [String: Entry] = [:]

  /// Returns the value for a key; only the first caller's `work` runs.
  func value(
    _ key: String, _ work: @escaping @Sendable () async throws -> Value
  ) async throws -> Value {
    let task = addWaiter(key, work)
    do {
      let value = try await withTaskCancellationHandler {
        try await task.value
      } onCancel: {
        Task { await self.removeWaiter(key, task) }
      }
      entries[key]?.waiterCount = 0
      return value
    } catch {
      if entries[key]?.task == task { entries[key] = nil }
      throw error
    }
  }

  private func addWaiter(
    _ key: String, _ work: @escaping @Sendable () async throws -> Value
  ) -> Task<Value, any Error> {
    var entry = entries[key] ?? Entry(task: Task { try await work() }, waiterCount: 0)
    entry.waiterCount += 1
    entries[key] = entry
    return entry.task
  }

  private func removeWaiter(_ key: String, _ task: Task<Value, any Error>) {
    guard var entry = entries[key], entry.task == task else { return }
    entry.waiterCount -= 1
    entries[key] = entry
    guard entry.waiterCount == 0 else { return }
    // Remove the entry, so that later callers do not join the cancelled task.
    entries[key] = nil
    task.cancel()
  }
}
