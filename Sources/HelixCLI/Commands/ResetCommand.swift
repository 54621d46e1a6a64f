import ArgumentParser
import HelixApp
import HelixK3sOps
import HelixLinode

/// Uninstalls k3s from all hosts and deletes the cluster.
struct ResetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "reset", abstract: "Uninstall k3s from all hosts, and delete the cluster.",
    discussion: """
      Saves a last snapshot of etcd and copies it here, then uninstalls k3s from the agents, and at \
      last from the servers. All data of the cluster on them is deleted, local volumes too. To \
      approve, type the name of the cluster. With --limit only these nodes are removed, as by node \
      remove.
      """)

  @Option(help: "The folder of this machine for the last snapshot.", completion: .directory)
  var copy = "backups"

  @Flag(help: "Do not save a snapshot: the cluster cannot be restored.")
  var noSnapshot = false

  @OptionGroup var options: ApplyOptions

  func validate() throws {
    var withoutLimit = options
    withoutLimit.project.limit = nil
    try withoutLimit.rejectFilters("reset")
  }

  func run() async throws {
    let reset = ResetCluster(snapshotDirectory: noSnapshot ? nil : copy, pools: LinodePoolCleanup())
    try await options.apply("reset", reset) { run in
      run.asksForClusterName = true
      guard let limit = options.project.limit else { return }
      let inventory = try Project.inventory(
        options.project.inventory, extraVariables: options.project.extraVars,
        vault: run.settings.vault)
      let selection = try HostSelection.read(limit, in: inventory)
      run.operation = RemoveNodes(names: selection.names.map(\.rawValue), isLost: false)
      run.settings.request.limit = nil
    }
  }
}
