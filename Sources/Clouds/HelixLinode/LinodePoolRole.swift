import HelixCluster
import HelixK3s
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The built-in role that creates a cluster's Linode pools and autoscales them.
package enum LinodePoolRole: BuiltInRole {
  package static let role = RoleSpec(name: "helix.infra.linode_pool")

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let clusterSpec = try call.clusterSpec(in: inventory, for: role)
    if inventory.linode != nil, let pause = PoolPause(inventory) {
      return [PausedPools(pause: pause, roleLocation: call.location)]
    }
    let (firewall, pools, cluster) = try declaredResources(
      clusterSpec, in: inventory,
      managed: Set(call.earlierHostsByRole[K3sRole.role.name] ?? []), at: call.location)
    let autoscaled = pools.filter(\.pool.isAutoscaled)
    // The autoscaler is removed first, because it would recreate deleted machines.
    let removals =
      autoscaled.isEmpty ? cluster.servers.map { AutoscalerRemoval(host: $0.host) } : []
    let former = LeftoverMachines(
      api: ClusterAPI(cluster: cluster, operation: .apply), pools: pools.map(\.pool.name.value),
      selection: .all,
      after: removals.map(\.address))
    return removals + [firewall, former] + pools
      + (try autoscalerResources(autoscaled, inventory))
  }

  /// Returns the facts that name the instances and the firewall which Linode has for a cluster name.
  @Sendable
  package static func resources(in inventory: Inventory, ofCluster name: String) -> [(
    host: HostName, fact: Fact<[String]>
  )] {
    guard inventory.linode != nil else { return [] }
    let label: String = PoolFirewall.label(of: name)
    return [
      (
        .linode,
        PoolMachines.fact(cluster: name, pools: []).map {
          $0.machines.map { "the instance \($0.name)" }
        }
      ),
      (.linode, FirewallState.fact(label).map { $0 == nil ? [] : ["the firewall \(label)"] }),
    ]
  }

  /// Returns the resources that linode.yaml declares.
  static func declaredResources(
    _ clusterSpec: ClusterSpec, in inventory: Inventory, managed: Set<HostName>,
    at location: SourceLocation
  ) throws(Diagnostics) -> (firewall: PoolFirewall, pools: [LinodePool], cluster: K3sCluster) {
    guard let spec = inventory.linode else { throw Diagnostics(noPoolsError(at: location)) }
    guard case .mirror(let mirror) = clusterSpec.k3s.artifacts else {
      throw Diagnostics(noMirrorError(spec))
    }
    let cluster = try K3sCluster(clusterSpec, inventory: inventory, managed: managed)
    let firewall = PoolFirewall(cluster: cluster, spec: spec)
    let pools = spec.pools.map { pool in
      LinodePool(
        api: ClusterAPI(cluster: cluster, operation: .apply), pool: pool, spec: spec,
        mirror: mirror,
        firewall: firewall.label, after: [firewall.address])
    }
    return (firewall, pools, cluster)
  }

  /// Returns the pool that a command names, and its firewall; `action` is the command's verb.
  static func pool(
    named name: String, to action: String, _ spec: ClusterSpec, in inventory: Inventory
  ) throws(Diagnostics) -> (firewall: PoolFirewall, pool: LinodePool) {
    if inventory.linode != nil, let pause = PoolPause(inventory) {
      throw Diagnostics(
        Diagnostic(
          "cannot \(action) pool \(name): \(pause.summary)", reason: PoolPause.reason,
          remedy: pause.remedy))
    }
    let declared = try declaredResources(spec, in: inventory, managed: [], at: spec.name.location)
    guard let pool = declared.pools.first(where: { $0.name == name }) else {
      throw Diagnostics(
        Diagnostic(
          "unknown pool \"\(name)\" in linode.yaml",
          remedy: suggestion(for: name, among: declared.pools.map(\.name))
            ?? "list the pools: \(.poolList)"))
    }
    return (declared.firewall, pool)
  }

  /// Returns the autoscaler's resources, or an empty array if every pool has a fixed size.
  private static func autoscalerResources(
    _ pools: [LinodePool], _ inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    guard let first = pools.first else { return [] }
    guard !inventory.autoscalers.isEmpty else { throw Diagnostics(missingAutoscalerError(first)) }
    let api = first.api
    let services = api.cluster.servers.map { server in
      AutoscalerService(
        host: server.host, pools: pools, token: first.spec.token.value,
        programs: inventory.autoscalers, prerequisites: api.serverServices)
    }
    let autoscaler = PoolAutoscaler(
      api: api, pools: pools.map(\.pool), location: first.pool.name.location)
    return services + autoscaler.resources(after: services.map(\.address))
  }
}

// MARK: - Diagnostics

extension LinodePoolRole {
  private static func noPoolsError(at location: SourceLocation) -> Diagnostic {
    Diagnostic(
      "role \(role.name) has no node pools", reason: "the inventory has no linode.yaml",
      remedy:
        "create linode.yaml (see docs/guides/linode.md), or remove the role from the playbook",
      at: location)
  }

  private static func noMirrorError(_ spec: LinodeSpec) -> Diagnostic {
    Diagnostic(
      "Linode instances cannot install k3s from a directory on this machine",
      reason: "cluster.yaml sets k3s.artifacts.folder, but pool instances download k3s themselves",
      remedy: "serve the directory over HTTP, and set k3s.artifacts.mirror to its URL instead",
      at: spec.token.location)
  }

  private static func missingAutoscalerError(_ pool: LinodePool) -> Diagnostic {
    Diagnostic(
      "cannot find helix-autoscaler next to the helix-infra executable",
      reason:
        "pool \(pool.pool.name.value) uses autoscaling, which requires helix-autoscaler on the servers",
      remedy: "install the helix-infra package, or build helix-autoscaler (see"
        + " docs/guides/linode.md); or disable autoscaling by setting the pool's minimum"
        + " equal to its maximum", at: pool.pool.name.location)
  }
}
