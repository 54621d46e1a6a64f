import Crypto
import Foundation
import HelixModel
import Testing

/// The artifact that most tests download.
let k3s = ArtifactReference(
  release: "v1.29.1+k3s2", file: "k3s", checksums: "sha256sum-amd64.txt")
/// The content of the `k3s` artifact.
let binary = (0..<40_000).map { "line \($0)\n" }.joined()
/// The URL path of the checksum list.
let listPath = "/v1.29.1%2Bk3s2/sha256sum-amd64.txt"
/// The URL path of the `k3s` artifact.
let filePath = "/v1.29.1%2Bk3s2/k3s"

/// Returns the SHA-256 of the text in lower-case hex.
func sha256(_ text: String) -> String {
  SHA256.hash(data: Array(text.utf8)).map { String(format: "%02x", $0) }.joined()
}

/// Returns a checksum list for a `k3s` file with the given content.
func checksumListText(_ text: String = binary) -> String { "\(sha256(text))  k3s\n" }

/// Requires `work` to throw a diagnostic, and returns that diagnostic.
func requireDownloadError(
  _ work: () async throws -> String,
  sourceLocation: Testing.SourceLocation = #_sourceLocation
) async throws -> Diagnostic {
  try await #require(throws: Diagnostic.self, sourceLocation: sourceLocation) {
    try await work()
  }
}
