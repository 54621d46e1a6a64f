import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// `pool scale`: sets the number of machines of a pool.
package struct ScalePool: ClusterOperation {
  let name: String
  let size: Int

  package init(name: String, size: Int) {
    self.name = name
    self.size = size
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let declared = try LinodePoolRole.pool(named: name, to: "scale", spec, in: inventory)
    var pool = declared.pool
    let limits = pool.pool.minimum...pool.pool.maximum
    guard limits.contains(size) else {
      throw Diagnostics(
        Diagnostic(
          "cannot scale pool \(name) to \(formatMachineCount(size))",
          reason: "linode.yaml allows \(limits.lowerBound) to \(limits.upperBound) instances",
          remedy: "change the pool's minimum or maximum in linode.yaml", at: pool.pool.name.location
        ))
    }
    pool.size = size
    return [declared.firewall, pool]
  }
}
