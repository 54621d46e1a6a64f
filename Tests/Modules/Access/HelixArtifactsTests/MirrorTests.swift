import Foundation
import HelixHTTP
import HelixModel
import TestSupport
import Testing

@testable import HelixArtifacts

@Suite("mirrors")
struct MirrorTests {
  @Test("encodes + in a version as %2B and ignores trailing slashes")
  func releaseFileURL() throws {
    for base in ["https://mirror.example/k3s", "https://mirror.example/k3s//"] {
      let file = try ReleaseMirror(base).remoteFile(of: "k3s-arm64", in: "v1.29.1+k3s2")
      #expect(
        file.url.absoluteString == "https://mirror.example/k3s/v1.29.1%2Bk3s2/k3s-arm64")
    }
  }

  @Test("keeps credentials in the request URL and omits them from errors")
  func credentialsInURL() throws {
    let file = try ReleaseMirror("https://me:canary@mirror.example/k3s").remoteFile(
      of: "k3s", in: "v1")
    #expect(file.url.absoluteString == "https://me:canary@mirror.example/k3s/v1/k3s")
    #expect(file.displayURL == "https://mirror.example/k3s/v1/k3s")
    for failure in [
      TransferFailure.status(401), .status(404), .connectionFailed(.timedOut),
    ] {
      let problem = ArtifactDiagnostics.transferFailed(
        failure, of: "k3s", from: file, into: "/cache/x")
      #expect(!"\(problem)".contains("canary"))
    }
  }

  @Test(
    "rejects an invalid mirror URL without showing its password",
    arguments: [
      "", "mirror.example/k3s", "ftp://mirror.example", "file:///srv/k3s", "https://",
      "https://m.example/?a=b", "https://m.example/#a", "ftp://me:canary@m.example",
      "https://me:canary@/x",
    ])
  func invalidMirrorURL(text: String) throws {
    let problem = try #require(throws: Diagnostic.self) { try ReleaseMirror(text) }
    #expect(problem.summary.hasPrefix("invalid mirror URL "))
    #expect(!"\(problem)".contains("canary"))
  }

  @Test(
    "reports a reason and a fix for each type of download failure",
    arguments: [
      (TransferFailure.status(404), "returned HTTP 404"), (.status(403), "authentication"),
      (.status(503), "could not serve"), (.status(302), "unencrypted URL"),
      (.connectionFailed(.cannotFindHost), "cannot be resolved"),
      (.connectionFailed(.cannotConnect), "the connection failed"),
      (.connectionFailed(.timedOut), "stopped responding"),
      (.connectionFailed(.connectionLost), "was lost"),
      (.connectionFailed(.untrustedCertificate), "does not trust"),
    ])
  func failureMessages(failure: TransferFailure, words: String) throws {
    let file = try ReleaseMirror("https://mirror.example/k3s").remoteFile(of: "k3s", in: "v1")
    let problem = ArtifactDiagnostics.transferFailed(
      failure, of: "k3s", from: file, into: "/cache/x")
    #expect(problem.summary.contains("https://mirror.example/k3s/v1/k3s"))
    #expect(problem.reason?.contains(words) == true)
    #expect(problem.remedy?.text.contains("artifacts: { folder: DIR }") == true)
  }
}

@Suite("transfers")
struct TransferTests {
  @Test("throws CancellationError if cancelled before the transfer starts")
  func cancelledBeforeTransfer() async throws {
    let scratch = try ScratchFolder()
    let server = try ScratchServer { _ in Reply(delay: 20) }
    let url = try #require(URL(string: server.address))
    for _ in 0..<50 {
      let work = Task {
        withUnsafeCurrentTask { $0?.cancel() }
        return try await Transfer.fetch(
          url, into: "\(scratch.path)/file", idleTimeout: 30, limit: 100)
      }
      await #expect(throws: CancellationError.self) { try await work.value }
    }
  }

  @Test("throws CancellationError if cancelled during the transfer")
  func cancelledDuringTransfer() async throws {
    let scratch = try ScratchFolder()
    let server = try ScratchServer { _ in Reply(body: [1, 2, 3], delay: 20) }
    let url = try #require(URL(string: server.address))
    for pause in 0..<50 {
      let work = Task {
        try await Transfer.fetch(
          url, into: "\(scratch.path)/file\(pause)", idleTimeout: 30, limit: 100)
      }
      try await Task.sleep(for: .microseconds(pause * 100))
      work.cancel()
      await #expect(throws: CancellationError.self) { try await work.value }
    }
  }
}
