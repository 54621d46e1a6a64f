package import HelixModel
import HelixSystem

/// Withholds rejected sudo passwords from Ansible, which would retry them on every host and for every task.
extension HostShells {
  /// The environment variable with the path of the `--ask-become-pass` password file.
  package static let becomePasswordFile = "ANSIBLE_BECOME_PASSWORD_FILE"

  /// Checks the sudo passwords of these hosts; call it before Ansible runs on them.
  package func checkSudoPasswords(on names: Set<HostName>) async {
    let passwords = hosts.compactMapValues(\.connection.becomeMethod.password)
    await withTaskGroup(of: HostName?.self) { group in
      for name in names where passwords[name] != nil {
        group.addTask { await canEscalatePrivileges(on: name) ? name : nil }
      }
      var unconfirmed = passwords
      for await name in group {
        if let name { unconfirmed[name] = nil }
      }
      // Block rejected passwords on unchecked hosts too. Ansible may still reach those hosts or delegate tasks to them.
      for (name, password) in unconfirmed { await sudoPasswords.blockIfRefused(password, on: name) }
    }
  }

  private func canEscalatePrivileges(on name: HostName) async -> Bool {
    let user = hosts[name]?.connection.becomeMethod.user ?? .root
    return (try? await shell(to: name).run(Command(":", become: user, effect: .query))) != nil
  }

  /// Returns the environment for Ansible, omitting a rejected sudo password.
  ///
  /// The environment also lists the hosts where sudo must not run. Ansible reads inventory passwords directly, so
  /// report.py has to block those hosts.
  func ansibleEnvironment() async -> ExtraEnvironment {
    var environment = ansible
    if let password = ansible.files[Self.becomePasswordFile],
      await sudoPasswords.isRefused(password)
    {
      environment.files[Self.becomePasswordFile] = nil
    }
    var blocked: [String] = []
    for (name, host) in hosts {
      guard let password = host.connection.becomeMethod.password else { continue }
      if await sudoPasswords.isBlocked(password, on: name) { blocked.append(name.rawValue) }
    }
    environment.variables["HELIX_WITHOUT_SUDO"] = blocked.sorted().joined(separator: " ")
    return environment
  }
}
