import HelixCluster
import HelixK3s
package import HelixModel
package import HelixPlan
import HelixRollout
package import HelixSpec

/// The built-in role that updates packages and reboots nodes: servers one at a time, then agents in batches.
package enum RolloutUpdateRole: BuiltInRole {
  package static let role = RoleSpec.rolloutUpdate

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let spec = try call.clusterSpec(in: inventory, for: role)
    let hosts = Set(call.hosts)
    let cluster = try K3sCluster(
      spec, inventory: inventory, managed: hosts.union(call.earlierHostsByRole[role.name] ?? []),
      given: call.given)
    try cluster.refuseNonMembers(call)
    let update = spec.osUpdate ?? OSUpdateSpec()
    let all = cluster.nodes(of: call, for: .apply)
    let rollout = all.flatMap { node in
      let update = OSUpdate(node: node, spec: update)
      return NodeHooks(
        purpose: .update, resource: update, first: [node.address(PackageLists.kind)],
        ends: [update.address]
      ).wrapping([update])
    }
    return all.map { PackageLists(node: $0) as any Resource }
      + cluster.withRunHooks(of: call, around: [rollout])
  }
}
