import HelixCluster
import HelixRollout
import HelixModel

/// The shell functions that this module's steps share; each file documents its functions.
extension ScriptLibrary {
  static let removeKeepalived = ScriptLibrary(
    "remove-keepalived.sh", PackageResources.remove_keepalived_sh)
  static let sqliteUpgrade = ScriptLibrary(
    "sqlite-upgrade.sh", PackageResources.sqlite_upgrade_sh, using: [.sqlite, .containerRestart])
  static let k3sLabel = ScriptLibrary("k3s-label.sh", PackageResources.k3s_label_sh)
}
