import ArgumentParser
import HelixK3sOps

/// Nodes of the cluster that playbooks do not speak of.
struct NodeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node", abstract: "Remove nodes from the cluster.",
    subcommands: [NodeRemoveCommand.self])
}

/// Takes nodes out of the cluster for good.
struct NodeRemoveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "remove", abstract: "Drain nodes, delete them from the cluster and uninstall k3s.",
    discussion: """
      Plans, asks for approval and applies. Each node is drained, k3s is stopped on it, the node and \
      its member of etcd are deleted, and k3s is uninstalled with its data. A machine that is gone \
      for good is only deleted from the cluster. Take the hosts out of the inventory afterwards, or \
      the next apply lets them join again.
      """)

  @Argument(help: "Nodes, by their names in the inventory or in the cluster.")
  var names: [String]

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("node remove") }

  func run() async throws {
    try await options.apply("node remove", RemoveNodes(names: names, isLost: false))
  }
}
