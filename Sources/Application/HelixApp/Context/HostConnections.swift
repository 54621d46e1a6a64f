package import HelixModel
package import HelixPlan
package import HelixRun
import HelixSSH
package import HelixSpec
import HelixSystem

/// The connections to an inventory's hosts for the duration of one command.
package struct HostConnections {
  package let shells: HostShells
  private let remoteShellProvider: any ShellProvider
  /// The background task that closes existing persistent connections when `--keep-connections` is 0.
  private let closingTask: Task<Void, Never>?

  /// Resolves the secrets in the hosts' connection settings, and prompts for passwords if the options require it.
  ///
  /// For hosts outside `reached`, a missing secret causes an error only when the host is contacted.
  ///
  /// Unknown host keys are listed before the first login. The list covers the hosts in `contacted`, which defaults to
  /// `reached`.
  ///
  /// - Throws: a `Diagnostic` when a secret is missing, or a prompt has no terminal.
  package init(
    _ hosts: [Host], _ options: ConnectionSettings, reaching reached: Set<HostName>? = nil,
    changing changed: Set<HostName> = [], contacting contacted: Set<HostName>? = nil,
    ansible: ExtraEnvironment = ExtraEnvironment(), localHosts: Set<HostName> = [],
    secrets: @autoclosure () throws -> any SecretStore
  ) async throws {
    var known = hosts
    // Open the store only if needed, because loading keys may prompt the user or run a program.
    if hosts.contains(where: { !$0.connection.secrets.isEmpty }) {
      let store = try secrets()
      known = try hosts.map { host in
        do {
          return try host.resolvingSecrets(in: store)
        } catch {
          guard reached?.contains(host.name) == false else { throw error }
          var unusable = host
          unusable.connectionProblems += Diagnostics(of: error).all
          return unusable
        }
      }
      let conflicts = ConnectionCheck.problems(
        of: known.filter(\.connectionProblems.isEmpty), reaching: reached, changing: changed
      ).filter {
        $0.severity == .error
      }
      guard conflicts.isEmpty else { throw Diagnostics(conflicts) }
    }
    let hosts = try await options.addingPasswords(to: known)
    let hidden = hosts.filter { $0.connection.secrets[.address] != nil }.map(\.name)
    let log = ConnectionLog(options, hiding: Set(hidden))
    let hostKeys: HostKeyPolicy = options.acceptNewHostKeys ? .acceptNew : .strict
    let keep = options.keepConnections
    let provider = SSHShellProvider(
      hostKeys: hostKeys, keepFor: keep == .zero ? nil : keep, sudoPasswords: options.sudoPasswords,
      report: { log.record($0) })
    remoteShellProvider = provider
    try await HostKeyReview(settings: options, hidden: Set(hidden))
      .run(on: hosts.filter { (contacted ?? reached)?.contains($0.name) ?? true }, provider)
    // Persistent connections expire anyway, so an error here does not fail the run.
    closingTask = keep == .zero ? Task { try? await PersistentConnections().closeAll() } : nil
    let asked = zip(known, hosts).first { $0.0.connection.becomeMethod.password == nil }?.1
    var ansible = ansible
    ansible.files[HostShells.becomePasswordFile] = asked?.connection.becomeMethod.password
    shells = HostShells(
      hosts: hosts, remote: remoteShellProvider, ansible: ansible, localHosts: localHosts,
      sudoPasswords: options.sudoPasswords)
  }

  /// Creates connections to the named hosts, using the default secrets directory.
  ///
  /// If `names` is nil, all hosts are included. This initializer is for commands without a `--secrets` option.
  package init(
    _ inventory: Inventory, only names: Set<HostName>? = nil, _ options: ConnectionSettings
  ) async throws {
    try await self.init(
      inventory.hosts.filter { names?.contains($0.name) ?? true }, options,
      secrets: SecretsContext(inventory).store(directory: "secrets"))
  }

  /// Gathers facts for a read-only command, then closes all sessions.
  ///
  /// See `read` for the meaning of `followUp`.
  package func observe(
    _ requests: [HostName: [FactRequest]], _ progress: (any RunProgress)? = nil,
    events: (any EventSink)? = nil,
    followUp: (Observation) -> [HostName: [FactRequest]] = { _ in [:] }
  ) async throws -> Observation {
    let sink: any EventSink = events ?? progress ?? MultiplexEventSink([])
    do {
      let observation = try await read(requests, events: sink, followUp: followUp)
      await progress?.finish()
      await close()
      return observation
    } catch {
      await close()
      throw error
    }
  }

  /// Gathers facts in rounds until `followUp` returns no more requests.
  ///
  /// The fingerprint key is random, because no fingerprint is shown or stored.
  package func read(
    _ requests: [HostName: [FactRequest]], events: any EventSink,
    followUp: (Observation) -> [HostName: [FactRequest]] = { _ in [:] }
  ) async throws -> Observation {
    let observer = Observer(shells: shells, key: SecretValue(randomNonce()), events: events)
    var observation = Observation()
    var next = requests
    while !next.isEmpty {
      observation.merge(try await observer.observe(next))
      next = followUp(observation)
    }
    return observation
  }

  package func close() async {
    await remoteShellProvider.closeAll()
    await closingTask?.value
    await ConnectionLog.flush()
  }
}

extension Observation {
  /// Merges a later observation into this observation.
  ///
  /// If a host has become unreachable, its earlier answers are discarded.
  mutating func merge(_ later: Observation) {
    hosts.merge(later.hosts) { old, new in
      guard case .answered(let first) = old, case .answered(let second) = new else { return new }
      return .answered(first.merging(second) { _, answer in answer })
    }
  }
}
