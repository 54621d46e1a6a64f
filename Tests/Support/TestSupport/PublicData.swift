package import Foundation
package import Testing

/// Test files published by other projects.
///
/// The files are not committed to this repository. CONTRIBUTING.md lists their sources.
package enum PublicData: String, Sendable {
  case age = "age/testdata"
  case linode = "linode/split-4.208.1"
  case sops = "sops"
  case velero = "velero/crds"

  private static let root: String =
    ProcessInfo.processInfo.environment["HELIX_TEST_DATA"]
    ?? repository.appending(path: "../shared/data").path

  package var directory: URL { URL(fileURLWithPath: Self.root).appending(path: rawValue) }

  package var isPresent: Bool { FileManager.default.fileExists(atPath: directory.path) }
}

extension Trait where Self == ConditionTrait {
  /// Enables a test only if the public test files are present.
  package static func needsPublicData(_ data: PublicData) -> Self {
    .enabled(if: data.isPresent, "needs $HELIX_TEST_DATA/\(data.rawValue); see CONTRIBUTING.md")
  }
}
