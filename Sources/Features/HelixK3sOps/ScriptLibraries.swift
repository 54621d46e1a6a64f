import HelixCluster
import HelixModel

/// The shell functions that operations share; each file documents its functions.
extension ScriptLibrary {
  static let caHistory = ScriptLibrary("ca-history.sh", PackageResources.ca_history_sh)
  static let etcdAlarms = ScriptLibrary("etcd-alarms.sh", PackageResources.etcd_alarms_sh)
  static let supervisorURL = ScriptLibrary(
    "supervisor-url.sh", PackageResources.supervisor_url_sh, using: [.localServer])
}
