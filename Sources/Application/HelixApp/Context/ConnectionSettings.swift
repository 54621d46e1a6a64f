package import HelixModel
import HelixSSH
import HelixSystem

/// The options for connecting to hosts.
package struct ConnectionSettings: Sendable {
  package var acceptNewHostKeys = false
  package var askPass = false
  package var askBecomePass = false
  package var logLevel = LogLevel.warning
  /// The duration to keep connections open after the run.
  ///
  /// Zero also closes connections left open by earlier runs.
  package var keepConnections: Duration?
  /// Shows a warning or an error about a connection, such as a new host key.
  package var warn: @Sendable (Diagnostic) -> Void = { _ in }
  /// Shows a notice, asks a yes/no question and returns the answer.
  ///
  /// The closure is nil if prompts are not allowed.
  package var confirm: (@Sendable (_ notice: Diagnostic, _ question: String) async -> Bool)?
  /// The sudo password state, shared by all copies of these settings.
  ///
  /// Commands such as failover connect to the hosts several times.
  let sudoPasswords = SudoPasswords()
  fileprivate let typedPasswords: TypedPasswords = TypedPasswords()

  package init() {}
}

extension ConnectionSettings {
  /// Prompts for login and sudo passwords, and assigns them to hosts that have no password in the inventory.
  ///
  /// - Throws: a `Diagnostic` when there is no terminal.
  func addingPasswords(
    to hosts: [Host], asking prompter: any Prompter = TerminalPrompter()
  ) async throws(Diagnostic) -> [Host] {
    let login = askPass ? try await answer(to: "login password: ", from: prompter) : nil
    let question =
      login == nil ? "sudo password: " : "sudo password (defaults to the login password): "
    let becomePassword = askBecomePass ? try await answer(to: question, from: prompter) : nil
    return hosts.map { host in
      var host = host
      let own = host.connection
      host.connection.password = own.password ?? login.flatMap(\.nilIfEmpty)
      host.connection.becomeMethod.password =
        own.becomeMethod.password ?? becomePassword.flatMap { $0.nilIfEmpty ?? login?.nilIfEmpty }
      return host
    }
  }
}

extension ConnectionSettings {
  private func answer(
    to question: String, from prompter: any Prompter
  ) async throws(Diagnostic) -> SecretValue {
    if let known = await typedPasswords.byQuestion[question] { return known }
    do {
      let password = try await prompter.ask(question)
      await typedPasswords.store(password, for: question)
      return password
    } catch {
      switch error {
      case .unavailable:
        throw Diagnostic(
          "cannot prompt for a password", reason: "no terminal is available",
          remedy:
            "run the command in a terminal, or configure passwordless login and sudo on the hosts")
      case .declined: throw Diagnostic("no password was entered")
      }
    }
  }
}

/// The passwords that the user has typed, so that a command that connects several times prompts only once.
private actor TypedPasswords {
  private(set) var byQuestion: [String: SecretValue] = [:]

  func store(_ password: SecretValue, for question: String) { byQuestion[question] = password }
}

extension SecretValue {
  fileprivate var nilIfEmpty: SecretValue? { reveal().isEmpty ? nil : self }
}
