import ArgumentParser
import HelixApp
import HelixK3sOps

/// Uninstalls k3s from all hosts and deletes the cluster.
struct ResetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "reset", abstract: "Uninstall k3s from all hosts and delete the cluster.",
    discussion: """
      Saves a final etcd snapshot and copies it to this machine, then uninstalls k3s from the \
      agents and finally from the servers. All cluster data on the hosts is deleted, including \
      local volumes. To approve, type the name of the cluster.

      Examples:
        helix-infra reset
        helix-infra reset --copy /srv/backups
      """)

  @Option(
    help: ArgumentHelp(
      "Directory on this machine to copy the final snapshot to.", valueName: "directory"),
    completion: .directory)
  var copy = "backups"

  @Flag(help: "Skip the final snapshot. Without a snapshot, the cluster cannot be restored.")
  var noSnapshot = false

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp(
      "Remove only the nodes that match this Ansible host pattern, like node remove.",
      valueName: "pattern"), completion: HostCompletion.patterns)
  var limit: String?

  @OptionGroup var token: WithoutTokenFlag
  @OptionGroup var options: ApplyOptions
  @OptionGroup(visibility: .private) var tasks: TaskFilterOptions

  func validate() throws {
    guard !tasks.isEmpty else { return }
    throw ValidationError("reset does not accept --target, --tags or --skip-tags")
  }

  func run() async throws {
    let reset = ResetCluster(snapshotDirectory: noSnapshot ? nil : copy, pools: Catalogue.all.pools)
    try await options.apply("reset", reset) { run in
      run.asksForClusterName = true
      run.settings.overrides = token.overrides
      guard let limit else { return }
      let inventory = try Project.inventory(
        run.settings.request.inventory, extraVariables: options.cluster.inventory.extraVars,
        vault: run.settings.vault)
      let selection = try HostSelection.read(limit, in: inventory)
      run.operation = RemoveNodes(names: selection.names.map(\.rawValue), isLost: false)
    }
  }
}
