import Foundation
import HelixArtifacts
import HelixModel
import Synchronization
import TestSupport
import Testing

@Suite("release artifacts", .timeLimit(.minutes(3)))
struct ReleaseArtifactStoreTests {
  let scratch: ScratchFolder

  init() throws { scratch = try ScratchFolder() }

  // MARK: - Fetching

  @Test("downloads a file once and then serves it from the cache")
  func fetchedOnce() async throws {
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText() : binary, for: $0)
    }
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
    #expect(server.requests.map(\.path) == [listPath, filePath])
    #expect(try scratch.mode(of: "cache/sha256/\(sha256(binary))") == 0o644)
    server.stop()
    #expect(try await makeStore(server).file(of: k3s) == path)
    #expect(try await makeStore(server).checksum(of: k3s) == sha256(binary))
    #expect(server.requests.count == 2)
    #expect(!scratch.files(below: "cache").contains { $0.hasSuffix(".part") })
  }

  @Test(
    "a release is missing only if the mirror answers that it is", arguments: [404, 410, 403, 503])
  func availability(status: Int) async throws {
    let server = try ScratchServer { _ in Reply(status: "\(status) No") }
    let availability = try await makeStore(server).availability(of: k3s, within: .seconds(60))
    #expect(availability == ([404, 410].contains(status) ? .missing : .unknown))
  }

  @Test("a lookup does not wait for a slow mirror")
  func slowLookup() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(checksumListText(), for: request)
      reply.throttle = (size: 1, pause: 0.5)
      return reply
    }
    let availability = try await makeStore(server).availability(of: k3s, within: .milliseconds(100))
    #expect(availability == .unknown)
  }

  @Test("requests files without compression")
  func noCompression() async throws {
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText() : binary, for: $0)
    }
    _ = try await makeStore(server).file(of: k3s)
    #expect(server.requests.allSatisfy { $0.headers["accept-encoding"] == "identity" })
  }

  @Test("concurrent requests for one file download it once")
  func concurrentCallersShareDownload() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(request.path == listPath ? checksumListText() : binary, for: request)
      reply.delay = 0.2
      return reply
    }
    let store = try makeStore(server)
    let paths = try await withThrowingTaskGroup(of: String.self) { group in
      for _ in 0..<20 { group.addTask { try await store.file(of: k3s) } }
      return try await group.reduce(into: Set<String>()) { $0.insert($1) }
    }
    #expect(paths.count == 1)
    #expect(server.requests.map(\.path) == [listPath, filePath])
  }

  @Test("downloads a file only once when two runs share a cache")
  func concurrentRunsShareDownload() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(request.path == listPath ? checksumListText() : binary, for: request)
      reply.delay = 0.3
      return reply
    }
    let (first, second) = (try makeStore(server), try makeStore(server))
    async let one = first.file(of: k3s)
    async let two = second.file(of: k3s)
    #expect(try await one == two)
    #expect(server.requests.filter { $0.path == filePath }.count == 1)
  }

  @Test("downloads from Python's http.server")
  func downloadsFromPythonServer() async throws {
    try #require(FileManager.default.isExecutableFile(atPath: "/usr/bin/python3"))
    try scratch.write(binary, to: "mirror/v1.29.1+k3s2/k3s")
    try scratch.write(checksumListText(), to: "mirror/v1.29.1+k3s2/sha256sum-amd64.txt")
    let server = try PythonServer(folder: "\(scratch.path)/mirror")
    let store = try ReleaseArtifactStore(
      origin: .mirror(server.address), cache: "\(scratch.path)/cache")
    let path = try await store.file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
  }

  // MARK: - Interrupted transfers

  @Test("a download resumes after the connection is lost")
  func resumesAfterDisconnect() async throws {
    let server = try ScratchServer { request in
      if request.path == listPath { return .file(checksumListText(), for: request) }
      var reply = Reply.file(binary, for: request)
      if request.start == 0 { reply.bodyByteLimit = 100_000 }
      return reply
    }
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
    #expect(server.requests.filter { $0.path == filePath }.map(\.start) == [0, 100_000])
  }

  @Test("a stalled download times out, and the next run resumes it")
  func resumesInNextRun() async throws {
    let isHealthy = Atomic(false)
    let server = try ScratchServer { request in
      if request.path == listPath { return .file(checksumListText(), for: request) }
      var reply = Reply.file(binary, for: request)
      if !isHealthy.load(ordering: .relaxed) { reply.bodyByteLimit = request.start == 0 ? 1000 : 0 }
      return reply
    }
    let problem = try await requireDownloadError { try await makeStore(server).file(of: k3s) }
    #expect(problem.remedy?.text.contains("resume the download") == true)
    isHealthy.store(true, ordering: .relaxed)
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
    #expect(server.requests.last?.start == 1000)
  }

  @Test("restarts the download if the server does not support ranges", arguments: [200, 416])
  func serverWithoutRangeSupport(status: Int) async throws {
    let server = try ScratchServer { request in
      if request.path == listPath { return .file(checksumListText(), for: request) }
      if status == 416, request.start != 0 { return Reply(status: "416 Range Not Satisfiable") }
      return Reply(body: Array(binary.utf8))
    }
    try scratch.write(String(binary.prefix(5000)), to: "cache/sha256/\(sha256(binary)).part")
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
  }

  @Test("discards a partial download whose content is wrong")
  func mismatchedPartialDownload() async throws {
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText() : binary, for: $0)
    }
    try scratch.write(
      String(repeating: "x", count: 5000), to: "cache/sha256/\(sha256(binary)).part")
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
    #expect(server.requests.map(\.start) == [nil, 5000, 0])
  }

  @Test("skips the download if the partial file is already complete")
  func completePartialDownload() async throws {
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText() : binary, for: $0)
    }
    try scratch.write(binary, to: "cache/sha256/\(sha256(binary)).part")
    _ = try await makeStore(server).file(of: k3s)
    #expect(server.requests.map(\.path) == [listPath])
  }

  @Test("a large file is downloaded in ranges", arguments: [0, 1])
  func rangeRequests(excess: Int) async throws {
    let large =
      String(repeating: "0123456789abcdef", count: 2 << 21) + String(binary.prefix(excess))
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText(large) : large, for: $0)
    }
    _ = try await makeStore(server).file(of: k3s)
    let starts = server.requests.filter { $0.path == filePath }.map(\.start)
    #expect(starts == Array([0, 32 << 20, 64 << 20].prefix(2 + excess)))
  }

  @Test("completes a download when the server does not report the file size")
  func unknownFileSize() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(request.path == listPath ? checksumListText() : binary, for: request)
      reply.headers = reply.headers.map { $0.replacing(/\/[0-9]+$/, with: "/*") }
      return reply
    }
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
  }

  @Test("a slow download does not time out while data keeps arriving")
  func slowServer() async throws {
    let text = String(repeating: "slow", count: 20)
    let server = try ScratchServer { request in
      var reply = Reply.file(request.path == listPath ? checksumListText(text) : text, for: request)
      if request.path == filePath { reply.throttle = (size: 10, pause: 0.3) }
      return reply
    }
    let path = try await makeStore(server, idleTimeout: 1).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == text)
  }

  @Test("a server that does not respond times out")
  func idleTimeoutExpires() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(checksumListText(), for: request)
      reply.delay = 4
      return reply
    }
    let problem = try await requireDownloadError {
      try await makeStore(server, idleTimeout: 1).checksum(of: k3s)
    }
    #expect(problem.reason == "the server stopped responding")
  }

  @Test("reports a refused connection with the URL and suggests a local directory")
  func refusedConnection() async throws {
    let server = try ScratchServer { _ in Reply() }
    server.stop()
    try await Task.sleep(for: .milliseconds(100))
    let problem = try await requireDownloadError { try await makeStore(server).checksum(of: k3s) }
    #expect(problem.summary == "cannot download \(server.address)\(listPath)")
    #expect(problem.reason == "the connection failed")
    #expect(problem.remedy?.text.contains("artifacts: { folder: DIR }") == true)
  }

  @Test("cancelling a download returns immediately and keeps the partial file")
  func cancelledDownload() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(request.path == listPath ? checksumListText() : binary, for: request)
      if request.path == filePath { reply.throttle = (size: 1000, pause: 0.2) }
      return reply
    }
    let store = try makeStore(server)
    let work = Task { try await store.file(of: k3s) }
    #expect(await eventually { server.requests.count == 2 })
    #expect(await eventually { !scratch.files(below: "cache/sha256").isEmpty })
    work.cancel()
    await #expect(throws: CancellationError.self) { try await work.value }
    #expect(scratch.files(below: "cache/sha256") == ["\(sha256(binary)).part"])
  }

  @Test("continues a shared download when only one caller is cancelled")
  func oneCallerCancels() async throws {
    let server = try ScratchServer { request in
      var reply = Reply.file(request.path == listPath ? checksumListText() : binary, for: request)
      reply.delay = 0.3
      return reply
    }
    let store = try makeStore(server)
    let one = Task { try await store.file(of: k3s) }
    let other = Task { try await store.file(of: k3s) }
    #expect(await eventually { server.requests.count == 2 })
    one.cancel()
    _ = try await other.value
    #expect(server.requests.count == 2)
  }

  // MARK: - Invalid responses

  @Test("reports a checksum mismatch and does not cache the file")
  func corruptedDownload() async throws {
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText() : "evil", for: $0)
    }
    let problem = try await requireDownloadError { try await makeStore(server).file(of: k3s) }
    #expect(
      problem.summary == "checksum mismatch for k3s of release v1.29.1+k3s2")
    let reason = try #require(problem.reason)
    for part in [sha256(binary), sha256("evil"), "\(server.address)\(filePath)"] {
      #expect(reason.contains(part))
    }
    #expect(scratch.files(below: "cache/sha256").isEmpty)
    let kept = try #require(scratch.files(below: "cache/releases").first)
    #expect(problem.remedy?.text.contains(kept) == true)
  }

  @Test("a damaged cached file is downloaded again")
  func damagedCache() async throws {
    let server = try ScratchServer {
      .file($0.path == listPath ? checksumListText() : binary, for: $0)
    }
    try scratch.write("damaged", to: "cache/sha256/\(sha256(binary))")
    let path = try await makeStore(server).file(of: k3s)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
  }

  @Test("reports a missing file with its URL and does not cache the error page")
  func missingFile() async throws {
    let server = try ScratchServer { request in
      request.path == listPath
        ? .file(checksumListText(), for: request)
        : Reply(status: "404 Not Found", body: Array("no such thing".utf8))
    }
    let problem = try await requireDownloadError { try await makeStore(server).file(of: k3s) }
    #expect(problem.summary == "\(server.address)\(filePath) does not exist")
    #expect(!scratch.files(below: "cache/sha256").contains(sha256(binary)))
  }

  @Test("rejects an HTML page served as a checksum list and does not cache it")
  func htmlInsteadOfList() async throws {
    let server = try ScratchServer { .file("<html>\n", for: $0) }
    let problem = try await requireDownloadError { try await makeStore(server).checksum(of: k3s) }
    #expect(problem.summary == "\(server.address)\(listPath) is not a valid checksum list")
    #expect(scratch.files(below: "cache").isEmpty)
  }

  @Test("rejects an oversized checksum list")
  func oversizedList() async throws {
    let server = try ScratchServer {
      .file(String(repeating: "x", count: 2 << 20), for: $0)
    }
    let problem = try await requireDownloadError { try await makeStore(server).checksum(of: k3s) }
    #expect(problem.summary.contains("is larger than 1048576 bytes"))
    #expect(scratch.files(below: "cache").isEmpty)
  }

  @Test("suggests the closest name for a file that is not in the checksum list")
  func unlistedFile() async throws {
    let server = try ScratchServer { .file("\(sha256("x"))  k3s-arm64\n", for: $0) }
    let reference = ArtifactReference(
      release: k3s.release, file: "k3s-arm46", checksums: k3s.checksums)
    let problem = try await requireDownloadError {
      try await makeStore(server).checksum(of: reference)
    }
    #expect(problem.summary == "release v1.29.1+k3s2 has no file \"k3s-arm46\"")
    #expect(problem.remedy == "did you mean \"k3s-arm64\"?")
  }

  // MARK: - Cached lists

  @Test(
    "downloads the checksum list again if the cached copy is incomplete",
    arguments: ["", "cut", "\(sha256("x"))  another\n"])
  func badCachedList(text: String) async throws {
    let server = try ScratchServer { .file(checksumListText(), for: $0) }
    _ = try await makeStore(server).checksum(of: k3s)
    let kept = try #require(scratch.files(below: "cache/releases").first)
    try scratch.write(text, to: "cache/releases/\(kept)")
    #expect(try await makeStore(server).checksum(of: k3s) == sha256(binary))
    #expect(server.requests.count == 2)
  }

  @Test("caches a separate checksum list for each mirror")
  func twoMirrors() async throws {
    let real = try ScratchServer { .file(checksumListText(), for: $0) }
    let rebuilt = try ScratchServer { .file(checksumListText("rebuilt"), for: $0) }
    #expect(try await makeStore(real).checksum(of: k3s) == sha256(binary))
    #expect(try await makeStore(rebuilt).checksum(of: k3s) == sha256("rebuilt"))
  }

  @Test(
    "rejects artifact names that could point outside the cache directory",
    arguments: ["../x", "a/b", "", ".x"])
  func unsafeNames(name: String) async throws {
    let server = try ScratchServer { .file(checksumListText(), for: $0) }
    for reference in [
      ArtifactReference(release: name, file: "k3s", checksums: "l"),
      ArtifactReference(release: "v1", file: name, checksums: "l"),
      ArtifactReference(release: "v1", file: "k3s", checksums: name),
    ] {
      _ = try await requireDownloadError { try await makeStore(server).checksum(of: reference) }
    }
    #expect(server.requests.isEmpty)
  }

  // MARK: - Helpers

  private func makeStore(_ server: ScratchServer, idleTimeout: Int = 10) throws
    -> ReleaseArtifactStore
  {
    try ReleaseArtifactStore(
      origin: .mirror(server.address), cache: "\(scratch.path)/cache", idleTimeout: idleTimeout)
  }
}
