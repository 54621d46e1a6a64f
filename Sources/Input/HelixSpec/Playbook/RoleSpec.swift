/// A built-in role, implemented in Swift instead of as a directory of Ansible tasks.
package struct RoleSpec: Sendable, Hashable {
  package var name: String

  package init(name: String) { self.name = name }

  // The built-in roles are implemented in higher-level modules. They are declared here so that lower-level modules can
  // refer to them.
  package static let k3s = RoleSpec(name: "helix.infra.k3s")
  package static let raspberryPi = RoleSpec(name: "helix.infra.raspberry_pi")
  package static let systemUpgrade = RoleSpec(name: "helix.infra.system_upgrade")
  package static let rolloutUpdate: RoleSpec = RoleSpec(name: "helix.infra.rollout_update")
}
