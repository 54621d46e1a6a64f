/// A built-in role: it is written in Swift instead of as a directory of tasks.
package struct RoleSpec: Sendable, Hashable {
  package var name: String

  package init(name: String) { self.name = name }

  // These roles are declared here because modules in lower layers than their implementations refer to them.
  package static let k3s = RoleSpec(name: "helix.infra.k3s")
  package static let systemUpgrade = RoleSpec(name: "helix.infra.system_upgrade")
  package static let rolloutUpdate: RoleSpec = RoleSpec(name: "helix.infra.rollout_update")
}
