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
    if inventory.linode != nil, let pause = PoolPause(inventory) {
      throw Diagnostics(
        Diagnostic(
          "cannot scale pool \(name): \(pause.summary)", reason: PoolPause.reason,
          remedy: pause.remedy))
    }
    let declared = try LinodePoolRole.declaredResources(
      spec, in: inventory, managed: [], at: spec.name.location)
    return [declared.firewall, try scaledPool(declared.pools)]
  }

  private func scaledPool(_ pools: [LinodePool]) throws(Diagnostics) -> LinodePool {
    guard var pool = pools.first(where: { $0.pool.name.value == name }) else {
      throw Diagnostics(
        Diagnostic(
          "unknown pool \"\(name)\" in linode.yaml",
          remedy: suggestion(for: name, among: pools.map(\.pool.name.value))
            ?? "list the pools: \(.poolList)"))
    }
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
    return pool
  }
}
