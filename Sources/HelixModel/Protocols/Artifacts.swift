/// One file of a release.
package struct ArtifactReference: Hashable, Sendable, Codable {
  /// The release tag, `v1.29.1+k3s2`.
  package var release: String
  /// The asset's name in the release: `k3s`, `k3s-arm64`.
  package var file: String
  /// The release's checksum list that names it: `sha256sum-amd64.txt`.
  package var checksums: String

  package init(release: String, file: String, checksums: String) {
    self.release = release
    self.file = file
    self.checksums = checksums
  }
}

extension ArtifactReference {
  /// The k3s binary for a machine, as `uname -m` names it; nil where no release has one.
  ///
  /// File names and lists are those that k3s's own installer looks for (`setup_verify_arch` and
  /// `download_hash` of https://get.k3s.io): 32-bit ARM is `armhf` in one and `arm` in the other.
  package static func k3s(_ version: K3sVersion, machine: String) -> ArtifactReference? {
    names(machine, version).map { of(version, $0.binary, $0.architecture) }
  }

  /// The archive of the images that k3s itself runs, and `more` that stand beside it.
  package static func images(
    _ version: K3sVersion, machine: String, more: [String]
  ) -> [ArtifactReference] {
    guard let architecture = names(machine, version)?.architecture else { return [] }
    return (["k3s-airgap-images-\(architecture).tar.zst"] + more).map {
      of(version, $0, architecture)
    }
  }

  private static func of(
    _ version: K3sVersion, _ file: String, _ architecture: String
  ) -> ArtifactReference {
    ArtifactReference(
      release: version.description, file: file, checksums: "sha256sum-\(architecture).txt")
  }

  private static func names(_ machine: String, _ version: K3sVersion) -> (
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

/// Gives release files that were verified against their checksum list, each downloaded once.
package protocol ArtifactStore: Sendable {
  /// The SHA-256 that the release's list gives, in lower-case hex.
  func checksum(of artifact: ArtifactReference) async throws -> String
  /// A local file with exactly that checksum.
  func file(of artifact: ArtifactReference) async throws -> String
}

/// Where release artifacts come from.
package enum ArtifactOrigin: Sendable, Hashable {
  /// A URL under which `<tag>/<file>` is found, as GitHub's release downloads are laid out.
  case mirror(String)
  /// A folder laid out the same way: airgap.
  case folder(String)

  package static let releases = ArtifactOrigin.mirror(
    "https://github.com/k3s-io/k3s/releases/download")
}
