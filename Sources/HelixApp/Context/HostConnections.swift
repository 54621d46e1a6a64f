package import HelixModel
package import HelixPlan
package import HelixRun
import HelixSSH
package import HelixSpec

/// The way to an inventory's hosts, for the length of one command.
package struct HostConnections {
  package let shells: HostShells
  private let remote: any ShellProvider
  /// `--keep-connections 0` ends what earlier runs kept, beside what this one does.
  private let ending: Task<Void, Never>?

  /// Looks up what the inventory keeps secret of the way to them, and asks for other passwords if the
  /// options say so.
  ///
  /// - Throws: a `Diagnostic` when a secret is missing, or a prompt has no terminal.
  package init(
    _ hosts: [Host], _ options: ConnectionSettings, changing changed: Set<HostName> = [],
    ansible: ExtraEnvironment = ExtraEnvironment(), localHosts: Set<HostName> = [],
    secrets: @autoclosure () throws -> any SecretStore
  ) async throws {
    var known = hosts
    // Only for this: keys may be asked for, or a program be run to get them.
    if hosts.contains(where: { !$0.connection.secrets.isEmpty }) {
      let store = try secrets()
      known = try hosts.map { try $0.lookingUpSecrets(in: store) }
      let twice = ConnectionCheck.problems(of: known, changing: changed).filter {
        $0.severity == .error
      }
      guard twice.isEmpty else { throw Diagnostics(twice) }
    }
    let hosts = try await options.givingPasswords(to: known)
    let hidden = hosts.filter { $0.connection.secrets[.address] != nil }.map(\.name)
    let log = ConnectionLog(level: options.logLevel, hiding: Set(hidden))
    let hostKeys: HostKeyPolicy = options.acceptNewHostKeys ? .acceptNew : .strict
    let keep = options.keepConnections
    remote = SSHShellProvider(
      hostKeys: hostKeys, keepFor: keep == .zero ? nil : keep, report: { log.take($0) })
    // Persistent connections expire anyway, so an error here does not fail the run.
    ending = keep == .zero ? Task { try? await PersistentConnections().closeAll() } : nil
    let asked = zip(known, hosts).first { $0.0.connection.becomeMethod.password == nil }?.1
    var ansible = ansible
    ansible.files["ANSIBLE_BECOME_PASSWORD_FILE"] = asked?.connection.becomeMethod.password
    shells = HostShells(
      hosts: hosts, remote: remote, ansible: ansible, localHosts: localHosts,
      isPermanent: SSHShellProvider.isAboutHostKey)
  }

  /// The way to hosts of an inventory, for commands without an option for the folder of secrets; to all
  /// unless some are named.
  package init(
    _ inventory: Inventory, only names: Set<HostName>? = nil, _ options: ConnectionSettings
  ) async throws {
    try await self.init(
      inventory.hosts.filter { names?.contains($0.name) ?? true }, options,
      secrets: SecretsContext(inventory).store(folder: "secrets"))
  }

  /// What hosts answer to a command that only reads; then all sessions end.
  ///
  /// `followUp` returns further requests that depend on the answers so far, until there are none.
  /// No fingerprint is shown or kept, so there is nothing that a lasting key would be for.
  package func observe(
    _ requests: [HostName: [FactRequest]], _ progress: (any RunProgress)? = nil,
    events: (any EventSink)? = nil,
    followUp: (Observation) -> [HostName: [FactRequest]] = { _ in [:] }
  ) async throws -> Observation {
    let sink: any EventSink = events ?? progress ?? MultiplexEventSink([])
    do {
      let observer = Observer(shells: shells, key: SecretValue(randomNonce()), events: sink)
      var observation = Observation()
      var next = requests
      while !next.isEmpty {
        observation.merge(try await observer.observe(next))
        next = followUp(observation)
      }
      await progress?.finish()
      await close()
      return observation
    } catch {
      await close()
      throw error
    }
  }

  package func close() async {
    await remote.closeAll()
    await ending?.value
  }
}

extension Observation {
  /// Adds later answers; a host that has become unreachable loses its earlier ones.
  mutating func merge(_ later: Observation) {
    hosts.merge(later.hosts) { old, new in
      guard case .answered(let first) = old, case .answered(let second) = new else { return new }
      return .answered(first.merging(second) { _, answer in answer })
    }
  }
}
