/// A built-in role, implemented in Swift instead of as a directory of Ansible tasks.
package struct RoleSpec: Sendable, Hashable {
  package var name: String

  package init(name: String) { self.name = name }

  // These roles are implemented in higher layers. They are declared here so that lower layers can refer to them.
  package static let k3s = RoleSpec(name: "helix.infra.k3s")
  package static let systemUpgrade = RoleSpec(name: "helix.infra.system_upgrade")
  package static let rolloutUpdate: RoleSpec = RoleSpec(name: "helix.infra.rollout_update")
}
