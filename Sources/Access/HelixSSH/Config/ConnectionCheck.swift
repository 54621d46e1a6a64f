package import HelixModel

/// Checks for unsupported SSH settings and duplicate hosts before any host is contacted.
package enum ConnectionCheck {
  /// Sets `aliasTarget` in the connections of the named hosts; `problems` reports invalid settings.
  package static func resolvingAliases(
    of names: Set<HostName>, in hosts: [Host], local: LocalUser = .current
  ) -> [Host] {
    let files = ConfigFileCache()
    return hosts.map { (host: Host) -> Host in
      guard names.contains(host.name), host.connection.secrets[.address] == nil,
        IPAddress(host.connection.address) == nil,
        let target = try? SSHSettings(host, local: local, policy: .strict, files: files).address,
        target.lowercased() != host.connection.address.lowercased()
      else { return host }
      var resolved: Host = host
      resolved.connection.aliasTarget = target
      return resolved
    }
  }

  /// Returns the deduplicated errors in the hosts' connection settings, SSH arguments and SSH config files.
  ///
  /// If two hosts refer to the same machine, reports a warning, or an error if the run changes both hosts. Settings
  /// errors are reported only for the hosts in `reached`, or for all hosts if `reached` is nil.
  package static func problems(
    of hosts: [Host], reaching reached: Set<HostName>? = nil, changing changed: Set<HostName> = [],
    local: LocalUser = .current
  ) -> [Diagnostic] {
    let files = ConfigFileCache()
    var problems: [Diagnostic] = []
    var seen: Set<Diagnostic> = []
    var machines: [MachineIdentity: Host] = [:]
    for host in hosts {
      do throws(Diagnostics) {
        let machine = MachineIdentity(
          try SSHSettings(host, local: local, policy: .strict, files: files))
        // A secret address cannot be compared until the secret is resolved.
        guard !host.hasUnresolvedAddress else { continue }
        if let first = machines[machine], first.name != host.name {
          let areBothChanged = changed.isSuperset(of: [first.name, host.name])
          problems.append(machine.duplicateDiagnostic(host, of: first, isError: areBothChanged))
        }
        machines[machine] = machines[machine] ?? host
      } catch {
        guard reached?.contains(host.name) ?? true else { continue }
        problems += error.all.filter { seen.insert($0).inserted }
      }
    }
    return problems
  }
}

extension Host {
  fileprivate var hasUnresolvedAddress: Bool {
    connection.secrets[.address] != nil && connection.address == name.rawValue
  }
}

/// The identity of a machine.
///
/// It includes the route, because machines behind different proxies can share an address.
private struct MachineIdentity: Hashable {
  let address: String
  let port: Int
  let hostKeyAlias: String?
  let proxyCommand: String?
  let jumps: [String]

  init(_ settings: SSHSettings) {
    address = settings.address
    port = settings.port
    hostKeyAlias = settings.hostKeyAlias
    proxyCommand = settings.proxyCommand
    jumps = settings.jumps.map { "\($0.address) \($0.port)" }
  }

  func duplicateDiagnostic(_ host: Host, of first: Host, isError: Bool) -> Diagnostic {
    Diagnostic(
      "\"\(host.name)\" has the same address as \"\(first.name)\""
        + (host.connection.secrets[.address] == nil ? ", \(address)" : ""),
      reason: isError
        ? "the same machine would be changed under both names at once"
        : "helix-infra treats them as two separate hosts",
      remedy: isError
        ? "exclude one host with --limit, or correct its address (the other host is on line"
          + " \(first.location.line))"
        : nil,
      at: host.variables["ansible_host"]?.location ?? host.location,
      severity: isError ? .error : .warning)
  }
}
