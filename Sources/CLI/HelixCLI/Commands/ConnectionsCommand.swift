import ArgumentParser
import HelixSSH

/// Lists persistent connections, or closes them.
struct ConnectionsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "connections", abstract: "List or close persistent SSH connections.",
    discussion: """
      A run with --keep-connections leaves one background ssh process per host (OpenSSH \
      ControlPersist). Later runs with that option reuse these connections instead of logging in \
      again.

      Examples:
        helix-infra connections
        helix-infra connections --close
      """)

  @Flag(help: "Close all persistent connections and stop their background processes.")
  var close = false

  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let kept = PersistentConnections()
      let connections = try await kept.list()
      if close { try await kept.closeAll() }
      console.writeOutput(PersistentConnectionsText(isClosed: close).render(connections))
    }
  }
}
