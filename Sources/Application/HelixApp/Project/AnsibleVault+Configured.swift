import HelixInventory
package import HelixModel
import HelixSSH
package import HelixSecrets
import Synchronization

extension AnsibleVault {
  /// Vaults are shared within the process, so that each password is prompted for once.
  private static let known = Mutex<[VaultSettings: AnsibleVault]>([:])

  /// Returns the vault for the passwords in Ansible's configuration, plus those that `add` sets.
  ///
  /// - Throws: the errors in ansible.cfg.
  package static func configured(
    _ add: (inout VaultSettings) -> Void = { _ in }
  ) throws(Diagnostics) -> AnsibleVault {
    var settings: VaultSettings
    do throws(Diagnostic) {
      settings = try AnsibleConfiguration(DiskSourceReader()).vault
    } catch {
      throw Diagnostics(error)
    }
    add(&settings)
    return known.withLock { known in
      let vault =
        known[settings]
        ?? AnsibleVault(settings) { question in TerminalPrompter().askAndWait(question) }
      known[settings] = vault
      return vault
    }
  }
}
