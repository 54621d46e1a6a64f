import ArgumentParser
import HelixApp
import HelixK3sOps

/// The subcommands that manage nodes without a playbook.
struct NodeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Restart or remove nodes, or rejoin a server.",
    discussion: """
      To add a node, add its host to the inventory and run apply.

      Examples:
        helix-infra node remove agent-3
        helix-infra node rejoin server-3
        helix-infra node restart all --reboot
      """,
    subcommands: [NodeRemoveCommand.self, NodeRejoinCommand.self, NodeRestartCommand.self])
}

/// Removes nodes from the cluster permanently.
struct NodeRemoveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "remove", abstract: "Drain nodes, delete them from the cluster and uninstall k3s.",
    discussion: """
      Shows a plan and asks for approval. Then, for each node, drains it, stops k3s, deletes the \
      node and its etcd member, and uninstalls k3s with its data. A permanently lost node is only \
      deleted from the cluster.

      Remove the hosts from the inventory afterwards, or the next apply joins them to the cluster \
      again.

      Examples:
        helix-infra node remove agent-3
        helix-infra node remove agent-3 agent-4 --auto-approve
      """)

  @Argument(
    help: "Nodes to remove, by inventory host name or Kubernetes node name.",
    completion: HostCompletion.hosts)
  var names: [String]

  @OptionGroup var token: WithoutTokenFlag
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("node remove", RemoveNodes(names: names, isLost: false)) {
      $0.settings.overrides = token.overrides
    }
  }
}
