/// A machine that can be queried and changed.
package struct Host: Sendable {
  package let name: HostName
  package var connection: Connection
  /// Errors from rendering the connection variables.
  ///
  /// They are reported only if a run connects to the host.
  package var connectionProblems: [Diagnostic] = []
  /// Every group the host is in, ancestors included, sorted.
  package var groups: [String]
  /// The effective variables, after Ansible's precedence rules are applied.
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

/// A host's connection settings, from its `ansible_*` variables.
package struct Connection: Sendable, Hashable {
  /// `ansible_host`, or the host's name.
  package var address: String
  /// The `HostName` that the SSH configuration gives `address`; nil unless that is an alias of a cluster member.
  package var aliasTarget: String?
  /// `ansible_port`; nil uses ssh's configuration.
  package var port: Int?
  /// `ansible_user`; nil uses ssh's configuration.
  package var user: String?
  /// `ansible_password`, which is sent only after all keys have been tried.
  package var password: SecretValue?
  /// The settings that contain secrets, which are resolved before the first login.
  package var secrets: [SecretSetting: TemplateText] = [:]
  /// `ansible_ssh_private_key_file`, as written (relative to the working directory, `~` allowed).
  package var privateKeyFile: String?
  /// The known_hosts files; empty means OpenSSH's defaults.
  package var knownHostsFiles: [String]
  /// Options from `ansible_ssh_args`, split into shell words; they override the variables above.
  package var leadingSSHArguments: [Located<String>] = []
  /// Options from `ansible_ssh_common_args` and `ansible_ssh_extra_args`; the variables above override them.
  package var sshArguments: [Located<String>]
  /// The user to run commands as, from `ansible_become` and `ansible_become_user`.
  package var become: Become
  /// The privilege escalation method for commands that run as another user.
  package var becomeMethod: BecomeMethod
  /// `host_key`: the only accepted host key, such as `ssh-ed25519 AAAA…`; overrides known_hosts files.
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
  /// A copy without source locations, for comparing connections.
  package var withoutLocations: Connection {
    let nowhere = SourceLocation(file: "")
    var connection = self
    connection.leadingSSHArguments = leadingSSHArguments.map { Located($0.value, at: nowhere) }
    connection.sshArguments = sshArguments.map { Located($0.value, at: nowhere) }
    connection.hostKey = hostKey.map { Located($0.value, at: nowhere) }
    return connection
  }
}

/// A connection setting whose value may be a secret.
package enum SecretSetting: Sendable, Hashable {
  /// `ansible_host`; the address is the host's name until the secret is resolved.
  case address
  /// `ansible_user`.
  case user
  /// `ansible_password`.
  case password
  /// `ansible_become_password`.
  case becomePassword
}

/// The user that a command runs as on the host.
package enum Become: Sendable, Hashable, Codable {
  /// The login user.
  case never
  /// Root; no escalation is needed if the login user is root.
  case root
  /// The named user.
  case user(String)
}

/// Privilege escalation after the login.
package struct BecomeMethod: Sendable, Hashable {
  /// The privilege escalation program.
  package enum Method: String, Sendable, Hashable, CaseIterable {
    case sudo, doas
  }

  package var method: Method
  /// `ansible_become_user`: the default target user for privilege escalation.
  package var user: Become
  /// `ansible_become_password`; nil means that sudo or doas must not prompt for a password.
  package var password: SecretValue?

  package init(method: Method = .sudo, user: Become = .root, password: SecretValue? = nil) {
    self.method = method
    self.user = user
    self.password = password
  }
}

extension Host {
  /// Returns the host with the secrets in its connection settings resolved.
  ///
  /// - Throws: a `Diagnostic` if a secret is unknown, or is not a valid address or user name.
  package func resolvingSecrets(in store: some SecretStore) throws(Diagnostic) -> Host {
    var host = self
    for (setting, name) in connection.secrets {
      let value = try store.fill(name).value
      switch setting {
      case .password: host.connection.password = value
      case .becomePassword: host.connection.becomeMethod.password = value
      case .address: host.connection.address = try validatedText(value, "ansible_host")
      case .user: host.connection.user = try validatedText(value, "ansible_user")
      }
    }
    return host
  }

  private func validatedText(_ value: SecretValue, _ variable: String) throws(Diagnostic) -> String
  {
    let text = String(decoding: value.reveal(), as: UTF8.self)
    guard !text.isEmpty, !text.contains(where: \.isWhitespace), !text.hasPrefix("-") else {
      throw Diagnostic(
        "the secret \(variable) of \(name) is invalid",
        reason:
          "the value (not shown) must be non-empty, contain no whitespace and not start with \"-\"",
        remedy: "correct the value: \(.edit((variables[variable]?.location ?? location).file))",
        at: variables[variable]?.location ?? location)
    }
    return text
  }
}

/// The SSH client that connects to a host (`transport` in the inventory).
package enum TransportChoice: String, Sendable, Hashable, CaseIterable {
  /// libssh2, with a fallback to the system's `ssh` for features that libssh2 lacks.
  case auto
  case libssh2
  case ssh
}
