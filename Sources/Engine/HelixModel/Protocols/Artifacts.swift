/// One file of a release.
package struct ArtifactReference: Hashable, Sendable, Codable {
  /// The release tag, `v1.29.1+k3s2`.
  package var release: String
  /// The asset's name in the release: `k3s`, `k3s-arm64`.
  package var file: String
  /// The name of the checksum list that covers the file: `sha256sum-amd64.txt`.
  package var checksums: String

  package init(release: String, file: String, checksums: String) {
    self.release = release
    self.file = file
    self.checksums = checksums
  }
}

extension ArtifactReference {
  /// Returns the k3s binary for a `uname -m` architecture; nil if the release has none.
  ///
  /// The names match the k3s installer (`setup_verify_arch` and `download_hash` of https://get.k3s.io): 32-bit ARM is
  /// `armhf` in the binary's name and `arm` in the checksum list's name.
  package static func k3s(_ version: K3sVersion, machine: String) -> ArtifactReference? {
    assetNames(machine, version).map { releaseFile(version, $0.binary, $0.architecture) }
  }

  /// Returns the k3s air-gap image archive, followed by the additional release files in `more`.
  package static func images(
    _ version: K3sVersion, machine: String, more: [String]
  ) -> [ArtifactReference] {
    guard let architecture = assetNames(machine, version)?.architecture else { return [] }
    return (["k3s-airgap-images-\(architecture).tar.zst"] + more).map {
      releaseFile(version, $0, architecture)
    }
  }

  private static func releaseFile(
    _ version: K3sVersion, _ file: String, _ architecture: String
  ) -> ArtifactReference {
    ArtifactReference(
      release: version.description, file: file, checksums: "sha256sum-\(architecture).txt")
  }

  private static func assetNames(_ machine: String, _ version: K3sVersion) -> (
    binary: String, architecture: String
  )? {
    switch machine {
    case "x86_64": ("k3s", "amd64")
    case "aarch64": ("k3s-arm64", "arm64")
    // Built with GOARM=7 (k3s scripts/build), so it does not run on armv6l.
    case "armv7l", "armv8l": ("k3s-armhf", "arm")
    // Not built since December 2023 (k3s commit 022cf6d51).
    case "s390x" where version < K3sVersion(major: 1, minor: 28, patch: 5, build: 0):
      ("k3s-s390x", "s390x")
    default: nil
    }
  }
}

/// Provides release files that are verified against their checksum list and downloaded only once.
package protocol ArtifactStore: Sendable {
  /// Returns the artifact's SHA-256 from the checksum list, in lower-case hex.
  func checksum(of artifact: ArtifactReference) async throws -> String
  /// Returns the path of a verified local copy of the artifact.
  func file(of artifact: ArtifactReference) async throws -> String
}

/// The source of release artifacts.
package enum ArtifactOrigin: Sendable, Hashable {
  /// A base URL with the `<tag>/<file>` layout of GitHub release downloads.
  case mirror(String)
  /// A local directory with the `<tag>/<file>` layout, for air-gapped installations.
  case folder(String)

  package static let releases = ArtifactOrigin.mirror(
    "https://github.com/k3s-io/k3s/releases/download")
}
