import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixK3sOps

/// Returns the cluster to an older k3s version.
struct UpgradeRollbackCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rollback", abstract: "Undo an upgrade, after you have set k3s.version back.",
    discussion: """
      Works after a finished or partial upgrade, with any upgrade.strategy, and while the API is \
      down.

      If the upgrade changed only patch versions, the rollback is a rolling restart and loses no \
      data. If the upgrade changed the minor version of Kubernetes or etcd, the rollback restores \
      the snapshot from before the upgrade. All changes to the cluster since that snapshot are \
      lost, so the prompt asks for the cluster name. --auto-approve skips that prompt.

      If the command is interrupted, run it again to resume. See docs/guides/upgrade.md.

      Examples:
        helix-infra upgrade rollback
        helix-infra upgrade rollback --snapshot before-v1.33.4-k3s1-server-1-1795239932
      """)

  @Option(
    help: ArgumentHelp(
      """
      Restore this snapshot instead of the one that the upgrade saved. Give a name from etcd list, \
      or the path of a local file. A path must contain a slash.
      """, valueName: "name"), completion: .file())
  var snapshot: String?

  @Flag(
    help: "With --snapshot, allow a snapshot that contains data written by a newer k3s version.")
  var anyRelease = false

  @Flag(
    help: "Roll back even if your Git checkout lacks changes that were already applied.")
  var allowOutdatedCheckout = false

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    let request = RollbackRequest(
      snapshot: snapshot, sha256: try snapshot.flatMap(EtcdRestoreCommand.checksum),
      allowsNewerVersion: anyRelease, now: Int(Date().timeIntervalSince1970))
    try await options.apply(
      "upgrade rollback", RollBackUpgrade(request, pools: Catalogue.all.pools)
    ) {
      $0.settings.overrides = allowOutdatedCheckout ? [.outdatedCheckout] : []
    }
  }
}
