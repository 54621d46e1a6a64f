import ArgumentParser
import HelixApp
import HelixCluster

/// Restarts k3s on nodes, or reboots them.
struct NodeRestartCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restart", abstract: "Perform a rolling restart of k3s, or a rolling reboot.",
    discussion: """
      Shows a plan and asks for approval. Then restarts k3s on the servers, one at a time, and on \
      the agents, with the quorum checks, health checks and hooks of a rollout. Pods keep running. \
      The restart also applies pending k3s settings, but never installs or upgrades k3s.

      With --reboot, drains and reboots each node instead, and applies no settings. The drain \
      options and the concurrency are those of os-update in cluster.yaml.

      If the command is interrupted or defers a node, run it again within 24 hours to resume.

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
