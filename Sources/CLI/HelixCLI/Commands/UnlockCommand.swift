import ArgumentParser
import HelixApp
import HelixModel
import HelixPlan
import HelixRun

/// Shows the holder of the cluster lock, and removes the lock.
struct UnlockCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "unlock",
    abstract: "Show the holder of the cluster lock, and remove the lock.",
    discussion: """
      Shows, for each server, the lock holder, when it acquired the lock, and whether its run is \
      still active. Removes expired locks. The lock of a killed run expires automatically.

      The lock of an active run is removed only if you answer "yes" or pass --force. The run that \
      loses the lock can no longer change any host that unlock could reach.

      Exit status: 0 the lock is free, 5 an active run still holds it, 1 servers could not be \
      queried.

      Examples:
        helix-infra unlock
        helix-infra unlock --force
      """)

  @Flag(help: "Remove the lock of an active run without asking for approval.")
  var force = false

  @Flag(help: "Print the lock state as JSON; see `helix-infra schema lock`.")
  var json = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      try Project.checkConnections(of: inventory)
      guard let cluster = inventory.cluster, !cluster.k3s.servers.isEmpty else {
        throw Failure(
          .invalidInput,
          Diagnostic(
            "no cluster lock exists, because the inventory defines no cluster",
            reason:
              "without a cluster, a run locks only its working directory, and only until it exits"))
      }
      let connections = try await HostConnections(
        inventory.hosts, connection.settings(), reaching: Set(inventory.clusterMembers),
        secrets: SecretsContext(inventory).store(directory: secrets.secrets))
      let lock = ClusterLock(
        cluster: cluster.name.value, servers: cluster.k3s.servers, agents: cluster.k3s.agents,
        others: inventory.hosts.map(\.name), shells: connections.shells, run: .current("unlock"))
      try await unlock(lock, of: cluster.name.value, console)
      await connections.close()
    }
  }

  private func unlock(_ lock: ClusterLock, of cluster: String, _ console: Console) async throws {
    let report = try await lock.report()
    console.report(report.connectionErrors)
    let text = LockText(cluster: cluster, style: console.output)
    if !json { console.writeOutput(text.render(report)) }
    let mayRemove = try await mayRemove(report, console)
    var removed: [HostName] = []
    var problems: [Diagnostic] = []
    if mayRemove, !report.holders.isEmpty {
      (removed, problems) = await lock.remove(report)
    }
    console.report(problems)
    if json {
      console.writeOutput(
        try LockDocument(cluster: cluster, report, removed: removed).jsonDocument(console.commands))
    } else if !removed.isEmpty {
      console.writeOutput(text.removalMessage(removed))
    }
    if !mayRemove, let holder = report.activeHolder {
      throw Failure(.locked, stillLockedError(holder))
    }
    guard !report.isMajorityUnreachable, !problems.contains(where: { $0.severity == .error }) else {
      throw Failure(.failed)
    }
  }

  private func mayRemove(_ report: LockReport, _ console: Console) async throws -> Bool {
    guard report.activeHolder != nil, !force else { return true }
    guard console.canAsk else { return false }
    do {
      try await console.awaitApproval(
        of: "The lock holder is still running. Remove its lock?", otherwise: "use --force")
      return true
    } catch is Failure {
      return false
    }
  }

  private func stillLockedError(_ holder: LockHolder) -> Diagnostic {
    Diagnostic(
      "the lock is still held by \(holder.description)",
      reason: "that run is still active: it renewed the lock \(holder.renewedSeconds) s ago",
      remedy: "wait for that run to finish, or remove the lock with --force")
  }
}

/// The document that `unlock --json` prints.
struct LockDocument: Encodable {
  let format = "helix-infra/lock"
  let version = 1
  let cluster: String
  /// The servers, in inventory order.
  let servers: [Server]

  struct Server: Encodable {
    let host: String
    /// The lock state: `free`, `live`, `gone` (the holder has exited), `expired` or `silent` (unreachable).
    let state: String
    let holder: LockHolder?
    /// Whether the lock was removed from this server.
    let removed: Bool
    /// The connection error, if the server is unreachable.
    let unreachable: Diagnostic?
  }

  init(cluster: String, _ report: LockReport, removed: [HostName]) {
    self.cluster = cluster
    servers = report.servers.map { host, answer in
      switch answer {
      case .unreachable(let why):
        Server(
          host: host.rawValue, state: "silent", holder: nil, removed: false, unreachable: why)
      case .reachable(let lock):
        Server(
          host: host.rawValue,
          state: lock.state == .live && !lock.isAlive ? "gone" : lock.state.rawValue,
          holder: lock.holder,
          removed: lock.holder != nil && removed.contains(host), unreachable: nil)
      }
    }
  }
}
