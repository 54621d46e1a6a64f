import ArgumentParser
import HelixApp
import HelixCluster
import HelixK3sOps
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec

/// Checks a snapshot as a restore does, without a plan or the lock.
struct EtcdVerifyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify", abstract: "Check the integrity and the token of an etcd snapshot.",
    discussion: """
      Checks that each copy of the snapshot, on the servers and in S3, is intact and that your \
      cluster token decrypts it. Also prints the newest k3s version that wrote data in the \
      snapshot. Changes nothing, and also works when the cluster is down. To check a file on this \
      machine, no server is needed.

      Exits with 1 if a copy fails the check or cannot be read.

      Examples:
        helix-infra etcd verify
        helix-infra etcd verify backups/on-demand-server-1-1795239932
      """)

  @Argument(
    help: """
      Snapshot name as shown by etcd list, or the path of a file on this machine. A path must \
      contain a slash. The default is the newest snapshot.
      """,
    completion: .file())
  var snapshot: String?

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  private var file: String? { snapshot?.contains("/") == true ? snapshot : nil }

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      let spec = try EtcdListCommand.cluster(of: inventory)
      let secrets = SecretsContext(inventory).store(directory: self.secrets.secrets)
      let connections = try await HostConnections(
        inventory.hosts.filter { file == nil && spec.k3s.servers.contains($0.name) },
        connection.settings(), secrets: secrets)
      var errors: [Diagnostic] = []
      do {
        for check in try await verifications(spec, inventory, connections, secrets, console) {
          do throws(Diagnostic) {
            console.writeOutput(printable(try await check.run(connections.shells, secrets)) + "\n")
          } catch {
            errors.append(error)
          }
        }
      } catch {
        await connections.close()
        throw error
      }
      await connections.close()
      guard errors.isEmpty else { throw Failure(.failed, errors) }
    }
  }

  private func verifications(
    _ spec: ClusterSpec, _ inventory: Inventory, _ connections: HostConnections,
    _ secrets: any SecretStore, _ console: Console
  ) async throws -> [SnapshotVerification] {
    if let file { return [SnapshotVerification(file: file, token: spec.k3s.token.value)] }
    let progress = Progress(console)
    let observation = try await connections.read(
      EtcdSnapshot.requests(spec, inventory), events: progress)
    await progress.finish()
    let found = try SnapshotListing(observation, spec, inventory, secrets)
    if !found.failures.isEmpty { console.report(found.failures) }
    let reachable: [HostName] = spec.k3s.servers.filter { !observation.isUnreachable($0) }
    return try copies(in: found).map {
      try SnapshotVerification($0, spec, inventory, reachable: reachable)
    }
  }

  private func copies(in found: SnapshotListing) throws(Diagnostic) -> [EtcdSnapshot] {
    guard let name = snapshot ?? found.snapshots.first?.name else {
      throw Diagnostic("no snapshot was found", remedy: "save one: \(.etcdSave)")
    }
    let copies: [EtcdSnapshot] = found.snapshots.filter { $0.name == name }
    guard copies.isEmpty else { return copies }
    // curl can download a snapshot from a bucket that neither k3s nor the aws CLI can list.
    guard let bucket = found.unlistedBucket else {
      throw Diagnostic(
        "snapshot \"\(name)\" was not found",
        remedy: "list the snapshots with \(.etcdList); the path of a file must contain a slash")
    }
    let url = "s3://\(bucket.name)/\(bucket.key(of: name, in: bucket.folder))"
    return [EtcdSnapshot(location: url, size: 0, saved: 0, token: .unknown)]
  }
}
