import Foundation
import HelixApp
import HelixArtifacts
import HelixModel
import HelixSSH
import HelixSpec

/// The checks that this machine can install k3s at an EC2 target.
extension K3sSite {
  var readinessChecks: [() async throws -> Void] { [checkLoginKey, checkArtifact] }

  /// Resolves the SSH settings that a server of the target would get from the inventory and ssh's configuration.
  private func checkLoginKey() async throws {
    let target = try target
    let site = try home.site(of: name, with: [target.exampleServer])
    guard let server = site.inventory.hosts.first,
      try await !LoginKeys(of: server).mayBeAccepted(by: home.inventory.aws?.authorizedKeys ?? [])
    else { return }
    throw Diagnostic(
      "none of this machine's SSH keys is listed under authorized-keys in aws.yaml",
      reason: "the instances of \(name) accept only the listed keys",
      remedy: "load a listed key with ssh-add; or add your public key to authorized-keys and"
        + " apply a playbook with the role \(AWSFailoverRole.role.name)",
      at: .source(target.target.name.location))
  }

  /// Downloads k3s unless it is cached, because a cached checksum list does not prove that the mirror works.
  private func checkArtifact() async throws {
    guard let cluster = home.inventory.cluster,
      let k3s = try ArtifactReference.k3s(cluster.k3s.version.value, machine: target.architecture)
    else { return }
    let cache = ReleaseArtifactStore.defaultCache(environment: ProcessInfo.processInfo.environment)
    _ = try await ReleaseArtifactStore(origin: cluster.k3s.artifacts, cache: cache).file(of: k3s)
  }
}
