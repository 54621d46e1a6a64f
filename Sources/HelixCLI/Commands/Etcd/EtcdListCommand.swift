import ArgumentParser
import Foundation
import HelixApp
import HelixK3s
import HelixModel

/// Shows the snapshots that could be restored.
struct EtcdListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List the snapshots of etcd, newest first.",
    discussion: """
      Also works while the cluster is down; those in S3 are then listed by the aws CLI. The last \
      column says whether the token in force opens the snapshot, as far as that can be told.
      """)

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: "Hosts") var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  @Flag(help: "Print it as JSON; `helix-infra schema snapshots` describes it.")
  var json = false

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      guard let spec = inventory.cluster else {
        throw Diagnostics(
          Diagnostic(
            "there is no cluster", reason: "the inventory has no cluster.yaml",
            remedy: "name another inventory with --inventory"))
      }
      let requests = try EtcdSnapshot.requests(spec, inventory)
      let secrets = SecretsContext(inventory).store(directory: self.secrets.secrets)
      let observation = try await HostConnections(
        inventory.hosts.filter { requests[$0.name] != nil }, connection.settings(), secrets: secrets
      ).observe(requests, Progress(console))
      var (snapshots, includesS3) = try EtcdSnapshot.read(observation, spec, inventory)
      if !includesS3, let bucket = try SnapshotBucket(spec, inventory) {
        do {
          snapshots += try bucket.list(secrets)
        } catch let warning as Diagnostic {
          console.report([warning])
        }
      }
      let silent = requests.keys.sorted().filter { observation.unreachableReason(of: $0) != nil }
      guard !snapshots.isEmpty || silent.isEmpty else {
        throw Diagnostics(silent.compactMap(observation.unreachableReason))
      }
      snapshots.sort { ($0.saved, $0.name) > ($1.saved, $1.name) }
      if json {
        console.answer(try SnapshotsDocument(snapshots).jsonDocument())
      } else {
        console.answer(SnapshotsText.render(snapshots, now: Int(Date().timeIntervalSince1970)))
      }
    }
  }
}
