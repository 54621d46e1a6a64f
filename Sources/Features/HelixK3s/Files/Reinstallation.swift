import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Installs the version that a Node reports, where k3s would otherwise start with an older one; see `NodeBinary`.
///
/// The file is written in place even while k3s runs. A crash then starts the right version, and no rollback restores the
/// older file.
struct Reinstallation {
  private let node: K3sNode
  private let binary: NodeBinary
  private let version: K3sVersion
  let artifact: ArtifactReference
  /// Whether this run goes on to install a different version, or refuses to.
  let precedesUpgrade: Bool
  /// The checksum, or nil if the source did not provide it.
  private let sha256: String?
  private let lookupError: Diagnostic?
  private let hasSELinux: Bool

  /// Returns nil if neither the node's binary nor the one that this run would install is too old.
  static func read(_ node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> Self? {
    let binary = try NodeBinary.read(node, &facts)
    guard let version = binary.minimum else { return nil }
    let clusterState = try ClusterState.read(node, &facts)
    let round = try UpgradeRound.read(in: clusterState, &facts)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let joins =
      node.operation.rejoins(node.host) || !clusterState.isMember(node.role, state)
    // During an upgrade by another tool, the target is the version of the oldest server.
    let wouldInstallOlder = (joins || binary.installed == nil) && round.target < version
    guard binary.replacement != nil || wouldInstallOlder else { return nil }
    let machine = try facts.read(MachineFacts.fact, on: node.host)
    guard let artifact = ArtifactReference.k3s(version, machine: machine.architecture) else {
      return nil
    }
    // An upgrade over SSH waits for a stopped cluster to start. Other strategies upgrade no member here.
    let isUpgraded: Bool =
      node.cluster.upgradesOverSSH
      ? round.refusal != nil || round.target != version && !clusterState.isStopped
      : joins && version < round.target
    return Reinstallation(
      node: node, binary: binary, version: version, artifact: artifact,
      precedesUpgrade: isUpgraded,
      sha256: facts.observation.checksums[artifact],
      lookupError: facts.observation.artifactErrors[artifact],
      hasSELinux: machine.selinux != nil)
  }

  /// The instructions, or nil if the release is unavailable.
  var instructions: [Instruction]? {
    guard let sha256 else { return nil }
    let install = ArtifactInstall(artifact: artifact, sha256: sha256, path: K3sPaths.binary)
    return [.install(install)] + (hasSELinux ? [SELinuxState.labelBinary] : [])
  }

  func outcome(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard binary.installed != version else { return .unchanged(reason: "already \(version)") }
    return try node.compareInCluster(&facts, waitsForUpgrade: false) { (_, _) throws(Diagnostic) in
      guard let instructions else { return .refused(unavailableError) }
      let install = K3sArtifact(node: node).step(
        "install", "reinstall k3s \(version) on \(node.host)", on: node.host, instructions,
        timeout: 900)
      return .change(
        ResourceChange(
          .update,
          fields: [
            FieldChange(
              "version", before: binary.installed?.description, after: version.description)
          ], reason: mismatch, steps: [install]))
    }
  }

  private var mismatch: String { binary.mismatch(on: node.host) }

  var unavailableError: Diagnostic {
    let causes: [String?] = [mismatch, lookupError?.summary, lookupError?.reason]
    return Diagnostic(
      "cannot reinstall k3s \(version) on \(node.host)",
      reason: causes.compactMap(\.self).joined(separator: "; "),
      remedy: "make \(version) available through k3s.artifacts in cluster.yaml, or copy its"
        + " binary to \(K3sPaths.binary) on \(node.host); then run \(.resume)",
      at: node.place)
  }
}
