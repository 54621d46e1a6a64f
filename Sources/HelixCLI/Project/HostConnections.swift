import ArgumentParser
import HelixModel
import HelixPlan
import HelixRun
import HelixSSH
import Logging

/// The way to an inventory's hosts, for the length of one command.
struct HostConnections {
  let shells: HostShells
  private let remote: any ShellProvider
  /// `--keep-connections 0` ends what earlier runs kept, beside what this one does.
  private let ending: Task<Void, Never>?

  /// Looks up what the inventory keeps secret of the way to them, and asks for other passwords if the
  /// options say so.
  ///
  /// - Throws: a `Diagnostic` when one is unknown, or nobody can be asked for one.
  init(
    _ hosts: [Host], _ options: ConnectionOptions, changing changed: Set<HostName> = [],
    ansible: ExtraEnvironment = ExtraEnvironment(),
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
    let keep = try options.persistDuration?.duration
    if let keep, keep > .zero {
      remote = PersistentShellProvider(keep: keep, hostKeys: hostKeys, report: { log.take($0) })
    } else {
      remote = SSHShellProvider(hostKeys: hostKeys, report: { log.take($0) })
    }
    // They end by themselves in any case, so a fault here is no fault of the run.
    ending = keep == .zero ? Task { _ = try? await PersistentConnections().end() } : nil
    let asked = zip(known, hosts).first { $0.0.connection.becomeMethod.password == nil }?.1
    var ansible = ansible
    ansible.files["ANSIBLE_BECOME_PASSWORD_FILE"] = asked?.connection.becomeMethod.password
    shells = HostShells(
      hosts: hosts, remote: remote, ansible: ansible,
      isPermanent: SSHShellProvider.isAboutHostKey)
  }

  /// The way to hosts of an inventory, for commands without an option for the folder of secrets; to all
  /// unless some are named.
  init(
    _ inventory: Inventory, only names: Set<HostName>? = nil, _ options: ConnectionOptions
  ) async throws {
    try await self.init(
      inventory.hosts.filter { names?.contains($0.name) ?? true }, options,
      secrets: SecretsContext(inventory).store(folder: "secrets"))
  }

  /// What hosts answer to a command that only reads; then all sessions end.
  ///
  /// `followUp` returns further requests that depend on the answers so far, until there are none.
  /// No fingerprint is shown or kept, so there is nothing that a lasting key would be for.
  func observe(
    _ requests: [HostName: [FactRequest]], _ progress: Progress? = nil,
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

  func close() async {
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

extension ConnectionOptions {
  /// The hosts, with the passwords that the user was asked for where the inventory has none.
  ///
  /// - Throws: a `Diagnostic` when nobody can be asked.
  func givingPasswords(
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

extension ConnectionOptions {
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

/// Logs what the connections do, for troubleshooting.
struct ConnectionLog: Sendable {
  private let logger: Logger
  /// Hosts whose address is a secret.
  private let hidden: Set<HostName>

  init(level: LogLevel, hiding hidden: Set<HostName> = []) {
    self.hidden = hidden
    var logger = Logger(label: "helix.ssh") { StreamLogHandler.standardError(label: $0) }
    logger.logLevel = Logger.Level(rawValue: level.rawValue) ?? .warning
    self.logger = logger
  }

  /// Logs an event: usual ones at level `debug`, others at every level but `error`.
  func take(_ event: SSHEvent) {
    switch event {
    case .connected(let host, let address):
      logger.debug(
        "connected",
        metadata: ["host": "\(host)", "address": hidden.contains(host) ? "secret" : "\(address)"])
    case .acceptedHostKey(let host, let fingerprint, let file):
      logger.warning(
        "trusting a new host key from now on",
        metadata: ["host": "\(host)", "key": "\(fingerprint)", "file": "\(file)"])
    case .openSSHFallback(let host, let reason):
      logger.warning(
        "connecting with the system's ssh", metadata: ["host": "\(host)", "why": "\(reason)"])
    case .bulkConnected(let host):
      logger.debug("connected once more for large files", metadata: ["host": "\(host)"])
    case .bulkRefused(let host, let reason):
      logger.debug(
        "large files stay on the first connection",
        metadata: ["host": "\(host)", "why": "\(reason)"])
    case .touchNeeded(let host, let key):
      logger.warning("touch your security key", metadata: ["host": "\(host)", "key": "\(key)"])
    case .requested(let host):
      logger.debug("command sent", metadata: ["host": "\(host)"])
    }
  }
}

/// The log levels of swift-log.
enum LogLevel: String, ExpressibleByArgument, CaseIterable {
  case debug, warning, error
}
