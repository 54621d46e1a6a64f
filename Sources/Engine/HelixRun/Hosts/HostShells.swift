package import HelixModel
package import HelixSystem

/// Provides the local or remote shell for each host name.
package struct HostShells: Sendable {
  let hosts: [HostName: Host]
  private let remote: any ShellProvider
  private let local: any Shell
  let ansible: ExtraEnvironment
  let sudoPasswords: SudoPasswords
  /// Host names outside the inventory whose commands run on this machine with the user's full environment.
  private let localHosts: Set<HostName>

  package init(
    hosts: [Host], remote: any ShellProvider, local: any Shell = LocalShell(),
    ansible: ExtraEnvironment = ExtraEnvironment(), localHosts: Set<HostName> = [],
    sudoPasswords: SudoPasswords = SudoPasswords()
  ) {
    self.ansible = ansible
    self.sudoPasswords = sudoPasswords
    self.localHosts = localHosts.union([.thisMachine])
    self.hosts = Dictionary(hosts.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    self.remote = remote
    self.local = local
  }

  /// Returns the shell of a host.
  ///
  /// - Throws: A `Diagnostic` if the host is unreachable or not in the inventory.
  package func shell(to name: HostName) async throws -> any Shell {
    if let host = hosts[name] {
      // Refuse to connect with invalid settings. Their fallback defaults could select the wrong machine or user.
      if let problem = host.connectionProblems.first { throw problem }
      guard host.isLocal else { return try await remote.shell(to: host) }
      return LocalShell(
        host: name, becomeMethod: host.connection.becomeMethod, sudoPasswords: sudoPasswords)
    }
    switch name {
    case .controller: return local
    case .ansible: return LocalShell.withWholeEnvironment(as: name, await ansibleEnvironment())
    case _ where localHosts.contains(name): return LocalShell.withWholeEnvironment(as: name)
    default: throw unknownHostError(name)
    }
  }

  /// The login and sudo passwords of all hosts, including passwords entered interactively.
  package var passwords: [SecretValue] {
    hosts.values.flatMap { [$0.connection.password, $0.connection.becomeMethod.password] }
      .compactMap(\.self)
  }

  /// Closes the connection to a host; the next command reconnects.
  func disconnect(_ name: HostName) async {
    try? await shell(to: name).close()
  }

  /// Returns the user to run scripts as on a host.
  ///
  /// Scripts for reserved local names, such as `.controller`, never switch users, because the operator has not
  /// requested root on this machine.
  package func become(on name: HostName, as user: Become = .root) -> Become {
    isLocalExecutionTarget(name) ? .never : user
  }

  /// Returns whether a connection error is permanent, so that a retry would fail too.
  func isPermanentFailure(_ error: any Error) -> Bool {
    (error as? Diagnostic)?.hostFailure?.isPermanent == true
  }

  /// Returns the location for diagnostics about a host, omitting a secret address.
  func place(of name: HostName) -> Diagnostic.Place {
    .host(
      name, address: hosts[name].flatMap { $0.secretAddress == nil ? $0.connection.address : nil })
  }

  /// Converts a connection error to a diagnostic for the host.
  ///
  /// The host's secret address and user name are redacted, along with `secrets`.
  func connectionError(
    of name: HostName, _ error: any Error, secrets: [(name: String, value: SecretValue)] = []
  ) -> Diagnostic {
    var diagnostic =
      error as? Diagnostic ?? (error as? Diagnostics)?.all.first
      ?? Diagnostic("cannot query \(name)", reason: "\(error)")
    diagnostic.place = diagnostic.place ?? place(of: name)
    let own = [hosts[name]?.secretAddress, hosts[name]?.secretUser].compactMap(\.self)
    return Redactor(values: own + secrets).redacted(diagnostic)
  }

  /// Whether a host's commands run on the machine that helix-infra runs on.
  func runsLocally(_ name: HostName) -> Bool {
    hosts[name]?.isLocal ?? isLocalExecutionTarget(name)
  }

  /// Returns whether the name is reserved for commands that run on this machine.
  ///
  /// An inventory host with the same name, such as `localhost`, is an ordinary host instead.
  private func isLocalExecutionTarget(_ name: HostName) -> Bool {
    ([.ansible, .controller].contains(name) || localHosts.contains(name)) && hosts[name] == nil
  }

  private func unknownHostError(_ name: HostName) -> Diagnostic {
    Diagnostic(
      "unknown host \"\(name)\"",
      reason: "the plan refers to it, but it is not in the inventory",
      remedy: suggestion(for: name.rawValue, among: hosts.keys.map(\.rawValue).sorted()),
      at: .host(name, address: nil))
  }
}

extension Host {
  /// The secret name and value of the address; nil if the address is not a secret.
  fileprivate var secretAddress: (name: String, value: SecretValue)? {
    connection.secrets[.address]?.secrets.first.map {
      ($0.rawValue, SecretValue(connection.address))
    }
  }

  /// The secret name and value of the login user; nil if the user is not a secret.
  fileprivate var secretUser: (name: String, value: SecretValue)? {
    guard let name = connection.secrets[.user]?.secrets.first else { return nil }
    return connection.user.map { (name.rawValue, SecretValue($0)) }
  }

  /// Whether the host's commands run locally, without SSH.
  ///
  /// Ansible allows any host to be local, but our inventory validation allows only `localhost`. Two names for one
  /// machine would count as two etcd members, and would overwrite each other's copy of the lock.
  package var isLocal: Bool {
    name == .controller && variables["ansible_connection"]?.scalarText == "local"
  }
}
