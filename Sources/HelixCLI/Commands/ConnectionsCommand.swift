import ArgumentParser
import HelixSSH

/// Lists persistent connections, or closes them.
struct ConnectionsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "connections", abstract: "List persistent SSH connections, or close them.",
    discussion: """
      A run with --keep-connections leaves an ssh process for each host (OpenSSH's \
      ControlPersist), so that the next run with the option does not have to log in.
      """)

  @Flag(help: "Close them all, and stop the background processes.")
  var close = false

  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let kept = PersistentConnections()
      let connections = try await kept.list()
      if close { try await kept.closeAll() }
      console.answer(PersistentConnectionsText(isClosed: close).render(connections))
    }
  }
}
