import Foundation
import HelixArtifacts
import HelixModel
import TestSupport
import Testing

@Suite("a local artifacts directory")
struct FolderOriginTests {
  let scratch: ScratchFolder
  let store: ReleaseArtifactStore

  init() throws {
    scratch = try ScratchFolder()
    store = try ReleaseArtifactStore(
      origin: .folder("\(scratch.path)/airgap"), cache: "\(scratch.path)/cache")
  }

  @Test("verifies local files and uses them without copying")
  func usedInPlace() async throws {
    let file = try scratch.write(binary, to: "airgap/v1.29.1+k3s2/k3s")
    try scratch.write(checksumListText(), to: "airgap/v1.29.1+k3s2/sha256sum-amd64.txt")
    #expect(try await store.checksum(of: k3s) == sha256(binary))
    #expect(try await store.file(of: k3s) == file)
    #expect(!FileManager.default.fileExists(atPath: "\(scratch.path)/cache"))
  }

  @Test("a missing file is reported with its path")
  func missingFile() async throws {
    let noList = try await requireDownloadError { try await store.file(of: k3s) }
    #expect(noList.summary.hasSuffix("airgap/v1.29.1+k3s2/sha256sum-amd64.txt does not exist"))
    try scratch.write(checksumListText(), to: "airgap/v1.29.1+k3s2/sha256sum-amd64.txt")
    let noFile = try await requireDownloadError { try await store.file(of: k3s) }
    #expect(noFile.summary.hasSuffix("airgap/v1.29.1+k3s2/k3s does not exist"))
  }

  @Test("a release is missing only from a directory that exists")
  func availability() async throws {
    #expect(await store.availability(of: k3s, within: .seconds(60)) == .unknown)
    try scratch.write("", to: "airgap/README")
    #expect(await store.availability(of: k3s, within: .seconds(60)) == .missing)
    try scratch.write(checksumListText(), to: "airgap/v1.29.1+k3s2/sha256sum-amd64.txt")
    let availability = await store.availability(of: k3s, within: .seconds(60))
    #expect(availability == .available(checksum: sha256(binary)))
  }

  @Test("a lookup does not wait for a read that cannot be cancelled")
  func blockedLookup() async throws {
    let list = try scratch.write("", to: "airgap/v1.29.1+k3s2/sha256sum-amd64.txt")
    try #require(unlink(list) == 0 && mkfifo(list, 0o600) == 0)
    #expect(await store.availability(of: k3s, within: .milliseconds(100)) == .unknown)
    // Opening the pipe releases the reader.
    let descriptor = open(list, O_RDWR)
    unlink(list)
    close(descriptor)
  }

  @Test("rejects a file with the wrong checksum without deleting it")
  func checksumMismatch() async throws {
    let file = try scratch.write("evil", to: "airgap/v1.29.1+k3s2/k3s")
    try scratch.write(checksumListText(), to: "airgap/v1.29.1+k3s2/sha256sum-amd64.txt")
    let problem = try await requireDownloadError { try await store.file(of: k3s) }
    #expect(problem.reason == "expected sha256 \(sha256(binary)), got \(sha256("evil"))")
    #expect(FileManager.default.fileExists(atPath: file))
  }
}

@Suite("the default cache directory")
struct DefaultCacheTests {
  @Test(
    "uses XDG_CACHE_HOME if it is an absolute path, and ~/.cache otherwise",
    arguments: [
      (["XDG_CACHE_HOME": "/var/cache/me", "HOME": "/h"], "/var/cache/me"),
      (["HOME": "/h"], "/h/.cache"), (["XDG_CACHE_HOME": "", "HOME": "/h"], "/h/.cache"),
      (["XDG_CACHE_HOME": "relative", "HOME": "/h"], "/h/.cache"),
    ])
  func defaultCacheLocation(environment: [String: String], base: String) {
    #expect(
      ReleaseArtifactStore.defaultCache(environment: environment)
        == "\(base)/helix-infra/artifacts")
  }
}
