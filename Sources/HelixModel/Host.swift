/// A machine that can be queried and changed.
package struct Host: Sendable {
  package let name: HostName
  package var connection: Connection
  /// What could not be filled in of how to reach it; no matter until something connects.
  package var connectionProblems: [Diagnostic] = []
  /// Every group the host is in, ancestors included, sorted.
  package var groups: [String]
  /// The variables in force after Ansible's precedence.
  package var variables: Mapping
  package var location: SourceLocation

  package init(
    name: HostName, connection: Connection, groups: [String], variables: Mapping,
    location: SourceLocation
  ) {
    self.name = name
    self.connection = connection
    self.groups = groups
    self.variables = variables
    self.location = location
  }
}

/// How to reach a host, from its `ansible_*` variables.
package struct Connection: Sendable, Hashable {
  /// `ansible_host`, or the host's name.
  package var address: String
  /// `ansible_port`; nil leaves it to ssh's configuration.
  package var port: Int?
  /// `ansible_user`; nil leaves it to ssh's configuration.
  package var user: String?
  /// `ansible_password`, shown to servers only after all keys.
  package var password: SecretValue?
  /// What of this is secret; looked up before anything logs in.
  package var secrets: [SecretSetting: TemplateText] = [:]
  /// `ansible_ssh_private_key_file`, as written (relative to the working folder, `~` allowed).
  package var privateKeyFile: String?
  /// Files of known host keys; empty means OpenSSH's defaults.
  package var knownHostsFiles: [String]
  /// `-o` options and flags from `ansible_ssh_args`, split as a shell would; they outweigh the
  /// variables above.
  package var leadingSSHArguments: [Located<String>] = []
  /// The same from `ansible_ssh_common_args` and `ansible_ssh_extra_args`, which the variables
  /// above outweigh.
  package var sshArguments: [Located<String>]
  /// What `ansible_become` and `ansible_become_user` ask for.
  package var become: Become
  /// How commands that need another user get there.
  package var becomeMethod: BecomeMethod
  /// `host_key`: the only key the host may show, `ssh-ed25519 AAAA…`; outweighs known_hosts files.
  package var hostKey: Located<String>?
  package var transport: TransportChoice

  package init(
    address: String, port: Int? = nil, user: String? = nil, password: SecretValue? = nil,
    privateKeyFile: String? = nil, knownHostsFiles: [String] = [],
    sshArguments: [Located<String>] = [], become: Become = .never,
    becomeMethod: BecomeMethod = BecomeMethod(), hostKey: Located<String>? = nil,
    transport: TransportChoice = .auto
  ) {
    self.address = address
    self.port = port
    self.user = user
    self.password = password
    self.privateKeyFile = privateKeyFile
    self.knownHostsFiles = knownHostsFiles
    self.sshArguments = sshArguments
    self.become = become
    self.becomeMethod = becomeMethod
    self.hostKey = hostKey
    self.transport = transport
  }
}

extension Connection {
  /// The same without the places where it is written.
  package var unplaced: Connection {
    let nowhere = SourceLocation(file: "")
    var connection = self
    connection.leadingSSHArguments = leadingSSHArguments.map { Located($0.value, at: nowhere) }
    connection.sshArguments = sshArguments.map { Located($0.value, at: nowhere) }
    connection.hostKey = hostKey.map { Located($0.value, at: nowhere) }
    return connection
  }
}

/// A part of a connection whose value may be a secret.
package enum SecretSetting: Sendable, Hashable {
  /// `ansible_host`; until it is known, the connection has the host's name in its place.
  case address
  /// `ansible_user`.
  case user
  /// `ansible_password`.
  case password
  /// `ansible_become_password`.
  case becomePassword
}

/// As whom a command runs on the host.
package enum Become: Sendable, Hashable, Codable {
  /// As the user who logged in.
  case never
  /// As root, unless the login already is root.
  case root
  /// As some other user.
  case user(String)
}

/// Privilege escalation after the login.
package struct BecomeMethod: Sendable, Hashable {
  /// The program that does it.
  package enum Method: String, Sendable, Hashable, CaseIterable {
    case sudo, doas
  }

  package var method: Method
  /// Who is meant where something asks to become another user and names nobody
  /// (`ansible_become_user`).
  package var user: Become
  /// What the program may ask for (`ansible_become_password`); nil means that it must not ask.
  package var password: SecretValue?

  package init(method: Method = .sudo, user: Become = .root, password: SecretValue? = nil) {
    self.method = method
    self.user = user
    self.password = password
  }
}

extension Host {
  /// The host with everything in place that its variables keep as a secret.
  ///
  /// - Throws: a `Diagnostic` when a secret is unknown, or is nothing to reach a host with.
  package func lookingUpSecrets(in store: some SecretStore) throws(Diagnostic) -> Host {
    var host = self
    for (setting, name) in connection.secrets {
      let value = try store.fill(name).value
      switch setting {
      case .password: host.connection.password = value
      case .becomePassword: host.connection.becomeMethod.password = value
      case .address: host.connection.address = try word(value, "ansible_host")
      case .user: host.connection.user = try word(value, "ansible_user")
      }
    }
    return host
  }

  private func word(_ value: SecretValue, _ variable: String) throws(Diagnostic) -> String {
    let text = String(decoding: value.reveal(), as: UTF8.self)
    guard !text.isEmpty, !text.contains(where: \.isWhitespace), !text.hasPrefix("-") else {
      throw Diagnostic(
        "the secret \(variable) of \(name) is not one word",
        reason: "its value is not shown", remedy: "correct it: helix-infra secrets edit",
        at: variables[variable]?.location ?? location)
    }
    return text
  }
}

/// Which program speaks SSH with a host (`transport` in the inventory).
package enum TransportChoice: String, Sendable, Hashable, CaseIterable {
  /// libssh2, and the system's `ssh` for what libssh2 cannot do.
  case auto
  case libssh2
  case ssh
}
