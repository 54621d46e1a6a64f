import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The built-in role that enables the memory cgroup, which Raspberry Pi OS disables and the kubelet requires.
package enum RaspberryPiRole: BuiltInRole {
  package static let role = RoleSpec.raspberryPi

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let runsWithK3s = call.given.contains(RoleSpec.k3s.name)
    return call.hosts.map {
      MemoryCgroup(host: $0, location: call.location, runsWithK3s: runsWithK3s)
    }
  }
}
