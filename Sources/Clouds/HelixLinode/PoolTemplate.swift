import HelixCluster
import HelixK3s
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The template from which the machines of a pool are created.
struct PoolTemplate {
  var script: JoinScript
  var machine: MachineTemplate
  /// The other digests of machines that are not outdated.
  let equivalentDigests: Set<String>
  let warning: Diagnostic?
  /// The mebibytes that the kubelet withholds from pods.
  let reservedMemory: Int
  var digest: String { machine.digest }

  /// Returns the machine with the template's digest only if it is up to date.
  ///
  /// A machine that was upgraded in place keeps its digest, so only its node shows that it is `newer` than the cluster.
  func normalized(_ existing: LinodeMachine, newer: Set<String>) -> LinodeMachine {
    var existing = existing
    if equivalentDigests.contains(existing.template) { existing.template = digest }
    if newer.contains(existing.providerID) { existing.template = "" }
    return existing
  }
}

extension LinodePool {
  /// Linode offers only x86_64 machines.
  private static let architecture = "x86_64"

  func joinArtifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    JoinScript.artifacts(of: cluster, machine: Self.architecture, &facts)
  }

  /// Returns the files of the version that the servers are upgraded to; a machine that already has it is not downgraded.
  func upcomingArtifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    guard let round = try? UpgradeRound.read(cluster, &facts) else { return [] }
    return JoinScript.artifacts(of: cluster, machine: Self.architecture, version: round.target)
  }

  /// Returns the pool's template, or throws if a checksum is unknown or the user data is too large.
  func template(_ facts: inout FactReader) throws(Diagnostic) -> PoolTemplate {
    let artifacts = joinArtifacts(&facts)
    let installs = try JoinScript.installs(of: artifacts, in: cluster, group: name, facts)
    var script = JoinScript(
      cluster: cluster, pool: pool, mirror: mirror, installs: installs,
      token: "\(learned: Self.joinToken)")
    // Only user data can connect a machine to another network.
    if pool.userData != nil {
      script.flannelPeer = try FlannelNetwork.peerOfPools(in: cluster, &facts)
    }
    let memory = PoolMemory(type: try facts.read(typeFact, on: .linode))
    script.defaultKubeletArguments = memory.defaultArguments(
      for: script.settings, files: script.declaredFiles.map(\.path))
    let warning = omitOptionalSettingsIfTooLarge(in: &script)
    do throws(Diagnostic) {
      try UserData.check(size: UserData.estimatedSize(of: script.userData(of: pool)), of: name)
    } catch {
      let hint: Remedy = script.declaredFiles.isEmpty ? "" : "; the agents' k3s.files also count"
      throw Diagnostic(
        error.summary, reason: error.reason, remedy: error.remedy.map { $0 + hint },
        at: pool.userData?.location ?? pool.name.location)
    }
    // Hash the settings instead of the generated script, so that upgrading helix-infra does not replace machines.
    var parts = [
      pool.type.value, pool.region.value, pool.image.value, script.unsplitSettings.displayText,
      pool.userData?.value.displayText ?? "", cluster.registries?.content.displayText ?? "",
    ]
    parts += script.declaredFiles.flatMap { [$0.path, $0.content.displayText] }
    let versioned = shortDigest((parts + installs.map(\.sha256)).joined(separator: "\0"))
    let checksums = upcomingArtifacts(&facts).compactMap { facts.observation.checksums[$0] }
    let upcoming = shortDigest((parts + checksums).joined(separator: "\0"))
    // Another tool upgrades the machines in place, so neither a new version nor the switch to that tool replaces them.
    let unversioned = shortDigest((parts + installs.map(\.path)).joined(separator: "\0"))
    let digest = cluster.isUpgradedExternally ? unversioned : versioned
    return PoolTemplate(
      script: script,
      machine: MachineTemplate(
        pool: name, cluster: cluster.name, region: pool.region.value, type: pool.type.value,
        image: pool.image.value, firewall: firewall, authorizedKeys: spec.authorizedKeys,
        digest: digest),
      equivalentDigests: [versioned, upcoming], warning: warning,
      reservedMemory: memory.reservedMebibytes(by: script.settings))
  }

  /// Keeps user data that is close to Linode's limit valid, and returns a warning if the script has changed.
  private func omitOptionalSettingsIfTooLarge(in script: inout JoinScript) -> Diagnostic? {
    func fits(_ script: JoinScript) -> Bool {
      // The join token is longer than its placeholder.
      UserData.estimatedSize(of: script.userData(of: pool)) + 128 <= UserData.maximumSize
    }
    var omitted: [String] = []
    if !fits(script), !script.defaultKubeletArguments.isEmpty {
      script.defaultKubeletArguments = []
      omitted.append("reserve memory")
    }
    if !fits(script), script.flannelPeer != nil {
      script.flannelPeer = nil
      omitted.append("select flannel's interface")
    }
    guard !omitted.isEmpty else { return nil }
    return Diagnostic(
      "the user data of pool \(name) has no room to \(omitted.joined(separator: ", or to "))",
      reason: "new machines get the defaults of k3s for these settings",
      remedy: "shorten the user-data file, or have it download the rest at boot",
      at: pool.userData?.location ?? pool.name.location, severity: .warning)
  }
}
