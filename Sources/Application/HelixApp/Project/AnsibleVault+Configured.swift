import HelixInventory
package import HelixModel
import HelixSSH
package import HelixSecrets
import Synchronization

extension AnsibleVault {
  /// The process-wide cache of vaults, which avoids repeated password prompts.
  private static let cache = Mutex<[VaultSettings: AnsibleVault]>([:])

  /// Returns a vault that uses the passwords from Ansible's configuration and any passwords set by `add`.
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
    return cache.withLock { known in
      let vault =
        known[settings]
        ?? AnsibleVault(settings) { question in TerminalPrompter().askAndWait(question) }
      known[settings] = vault
      return vault
    }
  }
}
