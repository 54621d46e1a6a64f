import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixK3sOps

/// Returns the cluster to an older k3s version.
struct UpgradeRollbackCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rollback", abstract: "Undo an upgrade, after you have set k3s.version back.",
    discussion: """
      Works after a finished or partial upgrade, with any strategy, and while the API is down. If \
      the minor versions of Kubernetes and etcd are unchanged, performs a rolling restart, and no \
      write is lost. Otherwise, restores the snapshot that the upgrade saved: all later changes to \
      the cluster are lost, and you approve the plan by typing the cluster name.

      If the command is interrupted, run it again to resume. See docs/guides/upgrade.md.

      Examples:
        helix-infra upgrade rollback
        helix-infra upgrade rollback --snapshot before-v1.36.6-k3s1-server-1-1795239932
      """)

  @Option(
    help: ArgumentHelp(
      """
      Restore this snapshot instead of the recorded one: a name as shown by etcd list, or a path \
      on this machine that contains a slash.
      """, valueName: "name"), completion: .file())
  var snapshot: String?

  @Flag(help: "With --snapshot, allow a snapshot that contains traces of a newer k3s version.")
  var anyRelease = false

  @Flag(
    help: "Roll back even if this checkout never received the changes of a newer run.")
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
