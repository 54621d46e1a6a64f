import HelixLinode

/// The document that `pool list --json` prints.
struct PoolsDocument: Encodable {
  let format = "helix-infra/pools"
  let version = 1
  let pools: [Pool]

  struct Pool: Encodable {
    let name, type, region: String
    let minimum, maximum: Int
    /// The cost of all machines in the pool, in US dollars per hour.
    let hourlyCost: Double
    let machines: [PoolReport.Machine]
  }

  init(_ report: PoolReport) {
    pools = report.pools.map { pool in
      Pool(
        name: pool.name, type: pool.type, region: pool.region, minimum: pool.minimum,
        maximum: pool.maximum, hourlyCost: Double(pool.price) / 1_000_000, machines: pool.machines)
    }
  }
}

/// Renders node pools and their machines.
enum PoolsText {
  static func render(_ report: PoolReport) -> String {
    report.pools.map { pool in
      let head =
        "\(pool.name): \(counted(pool.machines.count, "Linode")) (min \(pool.minimum), max"
        + " \(pool.maximum)), \(pool.type) in \(pool.region), \(formatDollars(pool.price)) per hour\n"
      let rows = pool.machines.map { machine in
        ["  " + machine.name, machine.status, nodeDescription(machine.node)]
      }
      return head + plainTable(rows)
    }.joined(separator: "\n")
  }

  private static func nodeDescription(_ node: PoolReport.Machine.Node) -> String {
    switch node {
    case .ready: "node ready"
    case .notReady: "node not ready"
    case .none: "node not registered yet"
    case .unknown: "node status unknown: no server is reachable"
    }
  }
}
