import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixCluster
import HelixModel

/// Shows the snapshots that could be restored.
struct EtcdListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List etcd snapshots, newest first.",
    discussion: """
      Also works when the cluster is down; snapshots in S3 are then listed with the aws CLI. The \
      last column shows whether the current cluster token decrypts the snapshot, if that can be \
      determined.

      Examples:
        helix-infra etcd list
        helix-infra etcd list --json
      """)

  @Flag(help: "Print the snapshots as JSON; see `helix-infra schema snapshots`.")
  var json = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      guard let spec = inventory.cluster else {
        throw Diagnostics(
          Diagnostic(
            "no cluster is defined", reason: "the inventory has no cluster.yaml",
            remedy: "select another inventory with --inventory"))
      }
      let requests = try EtcdSnapshot.requests(spec, inventory)
      let secrets = SecretsContext(inventory).store(directory: self.secrets.secrets)
      let observation = try await HostConnections(
        inventory.hosts.filter { requests[$0.name] != nil }, connection.settings(), secrets: secrets
      ).observe(requests, Progress(console))
      var (snapshots, includesS3, failures) = try EtcdSnapshot.read(observation, spec, inventory)
      if !includesS3, let bucket = try SnapshotBucket(spec, inventory) {
        do {
          snapshots += try bucket.list(secrets)
        } catch let warning as Diagnostic {
          failures.append(warning)
        }
      }
      if !failures.isEmpty { console.report(failures) }
      let unreachable = requests.keys.sorted().filter {
        observation.unreachableReason(of: $0) != nil
      }
      guard !snapshots.isEmpty || unreachable.isEmpty else {
        throw Diagnostics(unreachable.compactMap(observation.unreachableReason))
      }
      snapshots.sort { ($0.savedAt, $0.name) > ($1.savedAt, $1.name) }
      if json {
        console.writeOutput(try SnapshotsDocument(snapshots).jsonDocument(console.commands))
      } else if !snapshots.isEmpty || failures.isEmpty {
        console.writeOutput(SnapshotsText.render(snapshots, now: Int(Date().timeIntervalSince1970)))
      }
    }
  }
}
