import FoundationEssentials
package import HelixApp
package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRun
package import HelixSpec
import HelixStatus

/// Reads the contents of a support bundle from the nodes.
///
/// Hosts that are unreachable in the first query are skipped afterwards. Each remaining part of the bundle is queried
/// separately, so that a failure affects only that part.
package struct SupportCollector {
  package typealias Requests = [HostName: [FactRequest]]
  /// Gathers facts; the second argument returns any follow-up requests.
  package typealias GatherFacts = (Requests, (Observation) -> Requests) async throws -> Observation

  private static let journalEntryLimit = 2000
  private static let journalPageLimit = 4

  /// The servers, and the selected agents.
  package let hosts: [HostName]
  private let servers: [HostName]
  private let statusQuery: StatusQuery
  private let cluster: K3sCluster
  private let renderer: any SupportBundleRenderer

  package init(
    _ cluster: ClusterSpec, _ selection: HostSelection, pools: (any PoolProvider)?,
    renderer: any SupportBundleRenderer
  )
    throws(Diagnostics)
  {
    let inventory = selection.inventory
    self.renderer = renderer
    self.cluster = try K3sCluster(cluster, inventory: inventory, managed: [])
    servers = cluster.k3s.servers
    hosts = cluster.k3s.servers + cluster.k3s.agents.filter(selection.names.contains)
    statusQuery = try StatusQuery(cluster, inventory: inventory, shown: hosts, pools: pools)
  }

  package func collect(_ read: GatherFacts) async throws -> SupportBundle {
    var bundle = SupportBundle()
    let first = try await read(
      requests(to: hosts) { host in
        HostFacts.requests + [SupportFacts.credentials.request]
          + RedactedNodeConfig.requests(role(of: host), in: cluster)
      }, FactsReport.followUp)
    try bundle.add(json: FactsReport(first, of: hosts), as: "facts.json")

    var unreachable: [HostName: Diagnostic] = [:]
    var readable: [HostName] = []
    for host in hosts {
      unreachable[host] =
        first.unreachableReason(of: host)
        ?? first.answer(SupportFacts.credentials.request.id, on: host)?.failure
      // Skip a host if its credentials are unreadable. They are needed to redact its configuration and journal.
      bundle.collectPart(host.rawValue) { bundle in
        bundle.credentials[host] = try SupportFacts.credentials.value(in: first, of: host)
        readable.append(host)
      }
    }
    for host in readable {
      let file = SupportBundle.file("config", host, "txt")
      bundle.collectPart(file) {
        $0.files[file] = try RedactedNodeConfig.text(of: host, role(of: host), in: first)
      }
    }
    try await addStatus(to: &bundle, unreachable: unreachable, read)
    try await addJournals(of: readable, to: &bundle, read)
    try await addClusterData(from: servers.filter(readable.contains), to: &bundle, read)
    return bundle
  }

  private func addStatus(
    to bundle: inout SupportBundle, unreachable: [HostName: Diagnostic], _ read: GatherFacts
  ) async throws {
    var observation = try await read(
      statusQuery.requiredFacts.filter { unreachable[$0.key] == nil }, statusQuery.followUp)
    for (host, reason) in unreachable { observation.hosts[host] = .unreachable(reason) }
    let report = statusQuery.report(
      observation, now: Int(Date().timeIntervalSince1970), hasEnded: \.hasExited)
    bundle.files["status.txt"] = renderer.text(of: report)
    try bundle.add(json: report, as: "status.json")
  }

  private func addJournals(
    of hosts: [HostName], to bundle: inout SupportBundle, _ read: GatherFacts
  ) async throws {
    let id = FactID("k3s-journal")
    var queries = Dictionary(
      uniqueKeysWithValues: hosts.map { ($0, JournalQuery(lines: Self.journalEntryLimit)) })
    for number in 1...Self.journalPageLimit where !queries.isEmpty {
      let pages = try await read(
        queries.mapValues { [FactRequest(id: id, command: Script($0.script))] }, { _ in [:] })
      for host in hosts {
        guard let query = queries.removeValue(forKey: host) else { continue }
        let file = SupportBundle.file("journals", host, "log")
        bundle.collectPart(file) { bundle in
          guard let answer = pages.answer(id, on: host), answer.status == 0 else {
            throw pages.unreachableReason(of: host) ?? Diagnostic("cannot read the journal")
          }
          let page = JournalPage(answer.output, of: query)
          guard page.isInstalled else { throw Diagnostic("k3s is not installed") }
          bundle.files[file, default: ""] +=
            page.entries.flatMap { renderer.lines(of: $0) }.map { $0 + "\n" }.joined()
          guard page.hasMore else { return }
          guard number < Self.journalPageLimit else {
            throw Diagnostic("the newest entries exceed the size limit")
          }
          queries[host] = query.nextQuery(after: page)
        }
      }
    }
  }

  /// Queries all servers at once, so that their timeouts do not add up.
  private func addClusterData(
    from servers: [HostName], to bundle: inout SupportBundle, _ read: GatherFacts
  ) async throws {
    let answers = try await read(
      requests(to: servers) { _ in [SupportFacts.etcdMembers.request, SupportFacts.events.request]
      }, { _ in [:] })
    for server in servers {
      let file = SupportBundle.file("etcd-members", server, "json")
      bundle.collectPart(file) {
        $0.files[file] = try SupportFacts.etcdMembers.value(in: answers, of: server)
      }
    }
    bundle.collectPart("events.txt") { bundle in
      let listing = servers.first { answers.value(of: SupportFacts.events, on: $0) != nil }
      guard let server = listing ?? servers.first else {
        throw Diagnostic("no server could be queried")
      }
      bundle.files["events.txt"] = try SupportFacts.events.value(in: answers, of: server)
    }
  }

  private func role(of host: HostName) -> K3sNodeRole { servers.contains(host) ? .server : .agent }

  private func requests(to hosts: [HostName], _ list: (HostName) -> [FactRequest]) -> Requests {
    Dictionary(uniqueKeysWithValues: hosts.map { ($0, list($0).map { $0.optional(as: .root) }) })
  }
}
