import HelixModel

/// The arguments and destination of an `ssh` invocation.
struct SSHCommandLine {
  let destination: String
  var options: SSHOptions
  /// The arguments that precede `--` and the destination.
  var arguments: [String]

  /// Builds the command line that Ansible would use for a host.
  ///
  /// The order is `ansible_ssh_args`, dedicated variables such as `ansible_port`, `ansible_ssh_common_args` and
  /// `ansible_ssh_extra_args`.
  ///
  /// - Throws: an error for each invalid, unknown or unsupported argument.
  init(_ host: Host, _ local: LocalUser) throws(Diagnostics) {
    let connection = host.connection
    destination = connection.address
    arguments = connection.leadingSSHArguments.map(\.value)
    var early = SSHArgumentReader(SSHOptions())
    early.read(connection.leadingSSHArguments)
    var options = early.options
    if let port = connection.port {
      options.setIfUnset(\.port, port)
      arguments += ["-o", "Port=\(port)"]
    }
    if let file = connection.privateKeyFile {
      // Escape `%`: tokens are expanded only in ssh options, not in inventory paths.
      let path = Located(
        ConfigTokenExpander.escaped(local.expandAsAnsible(file)), at: host.location)
      options.add(SSHOptions.Identity(path: path, isRequired: true))
      arguments += ["-o", "IdentityFile=\(ConfigLine.quoted(path.value))"]
    }
    if let user = connection.user {
      options.setIfUnset(\.user, user)
      arguments += ["-o", "User=\(ConfigLine.quoted(user))"]
    }
    if !connection.knownHostsFiles.isEmpty {
      let files = connection.knownHostsFiles.map {
        ConfigLine.quoted(ConfigTokenExpander.escaped(local.expand($0)))
      }
      arguments += ["-o", "UserKnownHostsFile=\(files.joined(separator: " "))"]
    }
    var late = SSHArgumentReader(options)
    late.read(connection.sshArguments)
    self.options = late.options
    arguments += connection.sshArguments.map(\.value)
    let problems = early.problems + late.problems
    guard problems.isEmpty else { throw Diagnostics(problems) }
  }

  /// Builds the command line that ssh uses for a jump host, which inherits only the `-F` option.
  init(to route: ProxyJump, at location: SourceLocation, configFile: Located<String>?) {
    destination = route.host
    options = SSHOptions()
    arguments = []
    if let user = route.user {
      options.user = user
      arguments += ["-l", user]
    }
    if let port = route.port {
      options.port = port
      arguments += ["-p", String(port)]
    }
    if let before = route.precedingHops, let route = ProxyJump(before) {
      options.proxy = .jump(Located(route, at: location))
      arguments += ["-J", before]
    }
    if let configFile {
      options.configFile = configFile
      arguments += ["-F", configFile.value]
    }
  }
}
