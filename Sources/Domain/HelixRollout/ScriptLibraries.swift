import HelixCluster
import HelixKubernetes
package import HelixModel

/// The shell libraries shared by this module's steps; each file documents its functions.
extension ScriptLibrary {
  package static let sqlite = ScriptLibrary(
    "sqlite.sh", PackageResources.sqlite_sh, using: [.restoreRecord])
  package static let restoreRecord = ScriptLibrary(
    "restore-record.sh", PackageResources.restore_record_sh, using: [.atomicWrite])
  package static let containerRestart = ScriptLibrary(
    "container-restart.sh", PackageResources.container_restart_sh,
    [
      "helix_container_list": renderScript(PackageResources.container_list_awk),
      "helix_container_selection": renderScript(PackageResources.container_selection_awk),
    ])
  static let nodeLease = ScriptLibrary(
    "node-lease.sh", PackageResources.node_lease_sh, using: [.apiTime, .unitProcess])
  static let drain = ScriptLibrary(
    "drain.sh", PackageResources.drain_sh, using: [.disruptionBudgets])
}
