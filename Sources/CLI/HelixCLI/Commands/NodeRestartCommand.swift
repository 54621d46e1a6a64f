import ArgumentParser
import HelixApp
import HelixCluster

/// Restarts k3s on nodes, or reboots them.
struct NodeRestartCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restart", abstract: "Perform a rolling restart of k3s, or a rolling reboot.",
    discussion: """
      Shows a plan and asks for approval. Then restarts k3s on the servers, one at a time, and on \
      the agents. Like apply, it checks etcd quorum and node health, and runs your rollout.hooks. \
      Pods keep running. The restart also applies pending k3s settings, but never installs or \
      upgrades k3s.

      With --reboot, drains and reboots each node instead, and applies no settings. The os-update \
      section of cluster.yaml sets the drain options and the number of agents that reboot at once.

      If the command is interrupted, or defers (skips) a node, run it again within 24 hours. The \
      second run restarts only the remaining nodes.

      Examples:
        helix-infra node restart agent-3
        helix-infra node restart all --reboot
      """)

  @Argument(
    help: "Host pattern that selects the nodes, such as a host, a group or all.",
    completion: HostCompletion.patterns)
  var pattern: String

  @Flag(help: "Drain and reboot each node.")
  var reboot = false

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply(
      "node restart", RestartNodes(pattern: pattern, mode: reboot ? .reboot : .restart))
  }
}
