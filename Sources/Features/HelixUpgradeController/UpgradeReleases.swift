import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The releases that the controller is to install, looked up to detect a mistyped version.
///
/// The Jobs take k3s from an image, so a source that lacks the release does not prevent the upgrade.
struct UpgradeReleases {
  private let versions: [Located<K3sVersion>]
  private let architectures: Set<String>
  private let missing: Set<ArtifactReference>

  /// Selects the versions that remain for the nodes of a role.
  ///
  /// A channel resolves only to published versions.
  init(_ rollout: UpgradeRollout, _ role: K3sNodeRole, _ observation: Observation) {
    missing = observation.missingArtifacts
    // Report a version only once, with the first role that gets it.
    let firstRole = K3sNodeRole.allCases.first { !rollout.pendingNodes($0).isEmpty }
    guard rollout.spec.channel == nil, role == firstRole, case .hop(let hop) = rollout.next else {
      (versions, architectures) = ([], [])
      return
    }
    let declared = rollout.spec.intermediateVersions + [rollout.cluster.version]
    versions = ([hop.to] + hop.remainingVersions).compactMap { version in
      declared.first { $0.value == version }
    }
    architectures = Set(
      rollout.cluster.members.compactMap {
        observation.value(of: MachineFacts.fact, on: $0.host)?.architecture
      })
  }

  var artifacts: [ArtifactReference] { versions.flatMap { binaries(of: $0.value) } }

  private func binaries(of version: K3sVersion) -> [ArtifactReference] {
    architectures.sorted().compactMap { ArtifactReference.k3s(version, machine: $0) }
  }

  var warnings: [Diagnostic] {
    versions.compactMap { version -> Diagnostic? in
      guard let binary = binaries(of: version.value).first(where: missing.contains) else {
        return nil
      }
      return Diagnostic(
        "release \(version.value) is missing from the source of release files",
        reason: "no \(binary.checksums) there lists \(binary.file); if the version does not exist,"
          + " its upgrade Job cannot pull an image, and the upgrade stalls",
        remedy: "correct the version, or add the release to k3s.artifacts, which new nodes install"
          + " from", at: version.location, severity: .warning)
    }
  }
}
