import HelixCluster
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
package import HelixSpec

/// A report of each pool in linode.yaml and the current status of its machines.
package struct PoolReport: Sendable {
  package struct Machine: Sendable, Hashable, Encodable {
    package var name: String
    /// The status that Linode reports, such as `running` or `booting`.
    package var status: String
    /// The status of the machine's node in the cluster.
    package var node: Node

    package enum Node: String, Sendable, Encodable {
      case ready
      case notReady = "not-ready"
      /// The machine has not joined the cluster.
      case none
      /// No server returned the node list.
      case unknown
    }
  }

  package struct Pool: Sendable, Hashable, Encodable {
    package var name: String
    package var type: String
    package var region: String
    package var minimum: Int
    package var maximum: Int
    /// The total hourly price of the pool's machines, in millionths of a US dollar.
    package var price: Int
    package var machines: [Machine]
  }

  package var pools: [Pool]
}

/// The facts that a `PoolReport` needs.
package struct PoolQuery: Sendable {
  private let cluster: K3sCluster
  private let spec: LinodeSpec

  /// Creates the query.
  ///
  /// - Throws: All errors in the cluster's configuration.
  package init(
    _ cluster: ClusterSpec, _ spec: LinodeSpec, inventory: Inventory
  ) throws(Diagnostics) {
    self.cluster = try K3sCluster(cluster, inventory: inventory, managed: [])
    self.spec = spec
  }

  private var machinesFact: Fact<PoolMachines> {
    PoolMachines.fact(cluster: cluster.name, pools: spec.pools.map(\.name.value))
  }

  private func typeFact(_ pool: LinodeSpec.Pool) -> Fact<LinodeType> {
    LinodeType.fact(pool.type.value, region: pool.region.value)
  }

  package var requestsToServers: [HostName: [FactRequest]] {
    let requests = [NodeList.fact.request, K3sHostState.requestWithoutUpgradingNodes]
    return Dictionary(cluster.servers.map { ($0.host, requests) }) { first, _ in first }
  }

  package var requestsToLinode: [FactRequest] {
    [machinesFact.request] + spec.pools.map { typeFact($0).request }
  }

  /// Returns the report, or throws if Linode's API did not respond.
  package func report(_ observation: Observation) throws(Diagnostic) -> PoolReport {
    let listed = try machinesFact.value(in: observation, of: .linode)
    let all =
      listed.machines(ofClusterOn: cluster.servers.map(\.host), observation) ?? listed.machines
    let nodes = cluster.servers.lazy.compactMap { server -> NodeList? in
      observation.value(of: NodeList.fact, on: server.host) ?? nil
    }.first?.nodes
    var pools: [PoolReport.Pool] = []
    for pool in spec.pools {
      let machines = all.filter { ($0.checkedPool ?? $0.pool) == pool.name.value }.sorted {
        ($0.name.utf8.count, $0.name) < ($1.name.utf8.count, $1.name)
      }
      let price = try typeFact(pool).value(in: observation, of: .linode).price
      pools.append(
        PoolReport.Pool(
          name: pool.name.value, type: pool.type.value, region: pool.region.value,
          minimum: pool.minimum, maximum: pool.maximum, price: price * machines.count,
          machines: machines.map { machine in
            let live = nodes?.values.first { $0.providerID == machine.providerID }
            return PoolReport.Machine(
              name: machine.name, status: machine.status,
              node: nodes == nil
                ? .unknown : live.map { $0.isReady ? .ready : .notReady } ?? .none)
          }))
    }
    return PoolReport(pools: pools)
  }
}
