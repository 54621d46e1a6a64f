import ArgumentParser
import HelixK3sOps

/// Replaces a server's etcd member and its data.
struct NodeRejoinCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rejoin", abstract: "Replace a server's etcd member, and keep its volumes.",
    discussion: """
      Repairs a server whose address has changed or whose etcd data is corrupt. Shows a plan and \
      asks for approval. Then stops k3s on the server, moves its etcd data aside, removes its etcd \
      member and joins it again. The server keeps its Node, pods, local volumes and snapshots.

      The other servers must be healthy, and must have etcd quorum without this server. If the \
      command is interrupted, run it again.

      Examples:
        helix-infra node rejoin server-3
      """)

  @Argument(
    help: "Server to rejoin, by inventory host name or Kubernetes node name.",
    completion: HostCompletion.hosts)
  var server: String

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws { try await options.apply("node rejoin", RejoinServer(name: server)) }
}
