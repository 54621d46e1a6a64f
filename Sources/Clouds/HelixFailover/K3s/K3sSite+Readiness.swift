import FoundationEssentials
import HelixAWS
import HelixApp
import HelixArtifacts
import HelixModel
import HelixSSH
import HelixSpec

/// Readiness checks for installing k3s on an EC2 target from the local machine.
extension K3sSite {
  var readinessChecks: [() async throws -> Void] { [checkLoginKey, checkArtifact] }

  /// Checks that the target's servers would accept one of the local SSH keys.
  ///
  /// The keys are resolved from the inventory and the ssh configuration.
  private func checkLoginKey() async throws {
    let target = try target
    // `configurationProblems` reports errors in the target's inventory.
    guard let site = try? home.site(of: name, with: [target.exampleServer]),
      let server = site.inventory.hosts.first,
      try await !LoginKeys(of: server).mayBeAccepted(by: home.inventory.aws?.authorizedKeys ?? [])
    else { return }
    throw Diagnostic(
      "none of this machine's SSH keys is listed under authorized-keys in aws.yaml",
      reason: "the instances of \(name) accept only the listed keys",
      remedy: "load a listed key with ssh-add; or add your public key to authorized-keys and"
        + " apply a playbook with the role \(AWSFailoverRole.role.name)",
      at: .source(target.target.name.location))
  }

  /// Checks that the k3s binary is cached or can be downloaded.
  ///
  /// A cached checksum list is not enough, because it does not prove that the mirror works.
  private func checkArtifact() async throws {
    guard let cluster = home.inventory.cluster,
      let k3s = try ArtifactReference.k3s(cluster.k3s.version.value, machine: target.architecture)
    else { return }
    let cache = ReleaseArtifactStore.defaultCache(environment: ProcessInfo.processInfo.environment)
    _ = try await ReleaseArtifactStore(origin: cluster.k3s.artifacts, cache: cache).file(of: k3s)
  }
}
