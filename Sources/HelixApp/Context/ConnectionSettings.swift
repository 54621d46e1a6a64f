import HelixModel
import HelixSSH

/// The options for connecting to hosts.
package struct ConnectionSettings: Sendable {
  package var acceptNewHostKeys = false
  package var askPass = false
  package var askBecomePass = false
  package var logLevel = LogLevel.warning
  /// How long connections stay open after the run; zero also closes those of earlier runs.
  package var keepConnections: Duration?

  package init() {}
}

extension ConnectionSettings {
  /// Prompts for passwords, and returns the hosts with those passwords set where the inventory has none.
  ///
  /// - Throws: a `Diagnostic` when there is no terminal.
  func addingPasswords(
    to hosts: [Host], asking prompter: any Prompter = TerminalPrompter()
  ) async throws(Diagnostic) -> [Host] {
    let login = askPass ? try await answer(to: "login password: ", from: prompter) : nil
    let question = login == nil ? "sudo password: " : "sudo password (empty: the login's): "
    let becomePassword = askBecomePass ? try await answer(to: question, from: prompter) : nil
    return hosts.map { host in
      var host = host
      let own = host.connection
      host.connection.password = own.password ?? login.flatMap(\.unlessEmpty)
      host.connection.becomeMethod.password =
        own.becomeMethod.password ?? becomePassword.flatMap { $0.unlessEmpty ?? login?.unlessEmpty }
      return host
    }
  }
}

extension ConnectionSettings {
  private func answer(
    to question: String, from prompter: any Prompter
  ) async throws(Diagnostic) -> SecretValue {
    do {
      return try await prompter.ask(question)
    } catch {
      switch error {
      case .nobody:
        throw Diagnostic(
          "cannot ask for a password", reason: "there is no terminal",
          remedy: "run it in a terminal, or set up the hosts to need no password")
      case .declined: throw Diagnostic("no password was given")
      }
    }
  }
}

extension SecretValue {
  fileprivate var unlessEmpty: SecretValue? { reveal().isEmpty ? nil : self }
}
