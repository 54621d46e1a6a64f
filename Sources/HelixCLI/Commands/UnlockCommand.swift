import ArgumentParser
import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixRun

/// Shows who holds the lock of the cluster, and removes it.
struct UnlockCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "unlock",
    abstract: "Show who holds the cluster's lock, and remove it.",
    discussion: """
      Shows for every server who holds the lock, since when, and whether that run is still \
      alive. Removes expired locks. The lock of a run that is alive is only removed after you \
      answer "yes", or with --force; that run can then change nothing more on any host that \
      answers. The lock of a killed run expires by itself.

      Exit status: 0 the lock is free, 5 a run that is alive still holds it, 1 servers could not \
      be queried.
      """)

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: "Hosts") var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  @Flag(help: "Also remove the lock of a run that is alive, without asking.")
  var force = false

  @Flag(help: "Print it as JSON; `helix-infra schema lock` describes it.")
  var json = false

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      try Project.checkConnections(of: inventory)
      guard let cluster = inventory.cluster, !cluster.k3s.servers.isEmpty else {
        throw Failure(
          .invalidInput,
          Diagnostic(
            "the inventory has no cluster, so there is no lock on hosts",
            reason:
              "a run without a cluster only locks its working folder, until it ends"))
      }
      let connections = try await HostConnections(
        inventory.hosts, connection.settings(),
        secrets: SecretsContext(inventory).store(directory: secrets.secrets))
      let lock = ClusterLock(
        cluster: cluster.name.value, servers: cluster.k3s.servers, agents: cluster.k3s.agents,
        others: inventory.hosts.map(\.name), shells: connections.shells, run: .here("unlock"))
      try await unlock(lock, of: cluster.name.value, console)
      await connections.close()
    }
  }

  private func unlock(_ lock: ClusterLock, of cluster: String, _ console: Console) async throws {
    let report = try await lock.report()
    console.report(report.connectionErrors)
    let text = LockText(cluster: cluster, style: console.output)
    if !json { console.answer(text.render(report)) }
    let mayRemove = try await mayRemove(report, console)
    var removed: [HostName] = []
    var faults: [Diagnostic] = []
    if mayRemove, !report.holders.isEmpty {
      (removed, faults) = await lock.remove(report)
    }
    console.report(faults)
    if json {
      console.answer(try LockDocument(cluster: cluster, report, removed: removed).jsonDocument())
    } else if !removed.isEmpty {
      console.answer(text.removed(removed))
    }
    if !mayRemove, let holder = report.living { throw Failure(.locked, alive(holder)) }
    guard !report.isMajorityUnreachable, !faults.contains(where: { $0.severity == .error }) else {
      throw Failure(.failed)
    }
  }

  private func mayRemove(_ report: LockReport, _ console: Console) async throws -> Bool {
    guard report.living != nil, !force else { return true }
    guard console.canAsk else { return false }
    do {
      try await console.awaitApproval(
        of: "Remove the lock of a run that is alive?", otherwise: "use --force")
      return true
    } catch is Failure {
      return false
    }
  }

  private func alive(_ holder: LockHolder) -> Diagnostic {
    Diagnostic(
      "the lock is still held by \(holder.description)",
      reason: "that run is alive: it renewed the lock \(holder.renewed) s ago",
      remedy: "wait until it has ended, or remove the lock with --force")
  }
}

/// Who holds a cluster's lock, for programs.
struct LockDocument: Encodable {
  let format = "helix-infra/lock"
  let version = 1
  let cluster: String
  /// In the inventory's order.
  let servers: [Server]

  struct Server: Encodable {
    let host: String
    /// `free`, `live`, `gone`, `expired` or `silent`.
    let state: String
    let holder: LockHolder?
    /// Whether the copy was taken away from its holder.
    let removed: Bool
    /// Why it did not answer.
    let unreachable: Diagnostic?
  }

  init(cluster: String, _ report: LockReport, removed: [HostName]) {
    self.cluster = cluster
    servers = report.servers.map { host, answer in
      switch answer {
      case .silent(let why):
        Server(
          host: host.rawValue, state: "silent", holder: nil, removed: false, unreachable: why)
      case .seen(let lock):
        Server(
          host: host.rawValue,
          state: lock.state == .live && !lock.isAlive ? "gone" : lock.state.rawValue,
          holder: lock.holder,
          removed: lock.holder != nil && removed.contains(host), unreachable: nil)
      }
    }
  }
}
