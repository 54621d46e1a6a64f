import HelixKubernetes
package import HelixModel
import HelixPlan
import HelixSpec

/// The shell libraries shared by k3s facts and steps; each file documents its functions.
extension ScriptLibrary {
  /// The HTTP client used by all scripts that run on hosts.
  package static let request = ScriptLibrary("request.sh", PackageResources.request_sh)
  package static let http = ScriptLibrary("http.sh", PackageResources.http_sh, using: [.request])
  package static let https = ScriptLibrary("https.sh", PackageResources.https_sh, using: [.request])
  package static let etcdAPI = ScriptLibrary(
    "etcd-api.sh", PackageResources.etcd_api_sh, using: [.dataDir, .http])
  package static let etcdMembers = ScriptLibrary(
    "etcd-members.sh", PackageResources.etcd_members_sh, using: [.etcdAPI])
  package static let etcdConnections = ScriptLibrary(
    "etcd-connections.sh", PackageResources.etcd_connections_sh)
  package static let dataDir = ScriptLibrary(
    "data-dir.sh", PackageResources.data_dir_sh, using: [.hostSettings])
  package static let localServer = ScriptLibrary(
    "local-server.sh", PackageResources.local_server_sh)
  package static let caHash = ScriptLibrary(
    "ca-hash.sh", PackageResources.ca_hash_sh,
    ["helix_find_root": renderScript(PackageResources.root_certificate_awk)])
  package static let k3sUnits = ScriptLibrary(
    "k3s-units.sh", PackageResources.k3s_units_sh,
    [
      "helix_unit_program": renderScript(PackageResources.unit_command_awk),
      "helix_key_names": K3sFlags.aliases.merging(K3sFlags.variables) { $1 }.map { "\($0)=\($1)" }
        .sorted().joined(separator: " "),
      "helix_opaque_keys": K3sFlags.names { $0.secrecy != .never }.joined(separator: " "),
    ], using: [.unitProperties])
  static let unitProperties = ScriptLibrary(
    "unit-properties.sh", PackageResources.unit_properties_sh, using: [.shellText])
  package static let token = ScriptLibrary("token.sh", PackageResources.token_sh)
  package static let tokenKey = ScriptLibrary(
    "token-key.sh", PackageResources.token_key_sh, using: [.token])
  package static let k3sEnvironment = ScriptLibrary(
    "k3s-environment.sh", PackageResources.k3s_environment_sh)

  package static let serviceFiles = ScriptLibrary(
    "service-files.sh", PackageResources.service_files_sh, using: [.unitProperties, .unitProcess])
  package static let unitProcess = ScriptLibrary(
    "unit-process.sh", PackageResources.unit_process_sh)
  static let etcdStatus = ScriptLibrary(
    "etcd-status.sh", PackageResources.etcd_status_sh,
    [
      "helix_unnamed_member": EtcdStatus.unnamedMember,
      "helix_metric_pattern": EtcdMetrics.metricPattern,
    ], using: [.etcdAPI])
  package static let etcdLeadership = ScriptLibrary(
    "etcd-leadership.sh", PackageResources.etcd_leadership_sh)
  static let readiness = ScriptLibrary(
    "api-readiness.sh", PackageResources.api_readiness_sh, using: [.localServer, .upgradeJobs])
  static let etcdPeers = ScriptLibrary("etcd-peers.sh", PackageResources.etcd_peers_sh)
  static let upgradeJobs = ScriptLibrary("upgrade-jobs.sh", PackageResources.upgrade_jobs_sh)
  package static let hostSettings = ScriptLibrary(
    "host-settings.sh", PackageResources.host_settings_sh,
    [
      "helix_config_program": renderScript(PackageResources.config_file_awk),
      "helix_settings_program": renderScript(PackageResources.host_settings_awk),
      "helix_selected_keys": HostSettings.selectedKeys,
    ], using: [.k3sUnits])
  static let machineResources = ScriptLibrary(
    "machine-resources.sh", PackageResources.machine_resources_sh,
    ["helix_resources": renderScript(PackageResources.machine_resources_awk)])
  static let etcdSnapshot = ScriptLibrary(
    "etcd-snapshot.sh", PackageResources.etcd_snapshot_sh,
    using: [.dataDir, .localServer, .k3sEnvironment])
  package static let newestSnapshot = ScriptLibrary(
    "newest-snapshot.sh", PackageResources.newest_snapshot_sh)
  static let s3Snapshots = ScriptLibrary(
    "s3-snapshots.sh", PackageResources.s3_snapshots_sh, using: [.kubectl])
  package static let dropInLink = ScriptLibrary("drop-in-link.sh", PackageResources.drop_in_link_sh)
}

/// The setup scripts (`FactRequest.setup`) shared by facts that read the k3s units or data directory.
package let unitCache: [String] =
  [ScriptLibrary.k3sUnits, .hostSettings].map(\.description) + [
    renderScript(PackageResources.unit_cache_sh)
  ]
