internal import Glibc
internal import HelixModel
internal import HelixSystem

/// The download cache.
///
/// Files are stored by checksum. Checksum lists are stored by mirror and release.
struct ArtifactCache: Sendable {
  let folder: String

  /// Returns the path of a verified file.
  func filePath(_ sum: String) -> String { "\(folder)/sha256/\(sum)" }

  /// Returns the path of a partial download.
  func partialPath(_ sum: String) -> String { filePath(sum) + ".part" }

  /// Returns the path of the lock that prevents concurrent downloads of a file.
  func lockPath(_ sum: String) -> String { "\(folder)/locks/\(sum)" }

  /// Returns the path of a release's checksum list.
  ///
  /// Lists are cached per mirror, because two mirrors may serve different builds under the same tag.
  func checksumListPath(_ name: String, release: String, mirror: String) -> String {
    "\(folder)/releases/\(percentEncoded(mirror))/\(release)/\(name)"
  }

  /// Creates the missing parent directories of a path.
  func createParentFolder(for path: String) throws {
    let parent = path.parentPath
    do {
      try LocalFile.createSharedDirectory(parent)
    } catch {
      throw ArtifactDiagnostics.cannotWrite(parent, code: error.code)
    }
  }

  /// Returns the path of a cached file if its checksum matches.
  ///
  /// Deletes the file if it is corrupt.
  func verifiedPath(_ sum: String) async -> String? {
    let path = filePath(sum)
    guard let found = await blocking({ LocalFile.sha256(at: path) }) else { return nil }
    if found == sum { return path }
    unlink(path)
    return nil
  }

  /// Flushes a completed download to disk, and then renames it to `path`.
  func publish(_ draft: String, as path: String) async throws {
    let result = await blocking {
      Result { () throws(SystemError) in try LocalFile.publish(draft, as: path, mode: 0o644) }
    }
    if case .failure(let error) = result {
      throw ArtifactDiagnostics.cannotWrite(path, code: error.code)
    }
  }
}
