import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The systemd unit and helper scripts for k3s, in the same layout as the official installer's.
package enum NodeScripts {
  static func unit(_ role: K3sNodeRole) -> String {
    """
    # \(GeneratedFile.marker); settings belong into \(K3sPaths.config)
    [Unit]
    Description=k3s \(role.rawValue)
    Documentation=https://k3s.io
    Wants=network-online.target
    After=network-online.target

    [Service]
    Type=notify
    User=root
    EnvironmentFile=-/etc/default/%N
    EnvironmentFile=-/etc/sysconfig/%N
    EnvironmentFile=-\(K3sPaths.environment(role))
    KillMode=process
    Delegate=yes
    LimitNOFILE=1048576
    LimitNPROC=infinity
    LimitCORE=infinity
    TasksMax=infinity
    TimeoutStartSec=0
    Restart=always
    RestartSec=5s
    ExecStartPre=-/sbin/modprobe br_netfilter
    ExecStartPre=-/sbin/modprobe overlay
    ExecStart=\(K3sPaths.binary) \(role.rawValue)

    [Install]
    WantedBy=multi-user.target

    """
  }

  /// The default kill script, which stops k3s and its containers and removes their networks and mounts.
  ///
  /// The script deletes no data.
  static let kill: String = kill(in: .standard)

  /// Returns the kill script to install on a node.
  ///
  /// The script calls Docker only if the node has `docker: true`.
  static func kill(on node: K3sNode) -> String {
    let usesDocker = node.cluster.settings(of: node.host, node.role)["docker"]?.texts == ["true"]
    guard usesDocker || node.dataDirectory != .standard else { return kill }
    return kill(in: node.dataDirectory, stopDockerPods: usesDocker ? killDockerPods : "")
  }

  /// Returns the kill script for a data directory.
  ///
  /// The script also covers the default directory, because k3s reuses binaries already extracted there
  /// (cmd/k3s/main.go, `extract`).
  static func kill(in data: K3sDataDirectory, stopDockerPods: String = "") -> String {
    let shims = [data, .standard].map { "\($0.path)/data/*/bin/containerd-shim*" }.uniqued()
    return renderStoredScript(
      .k3sKillall(
        shims: shims.joined(separator: " | "), stopDockerPods: stopDockerPods, data: data.path,
        customBinaries: data == .standard ? "" : "\(data.path)/data/*/bin"))
  }

  /// The kill script for a host whose settings are unknown.
  ///
  /// The script detects Docker by the cri-dockerd directories, which exist only with `docker: true` (k3s
  /// pkg/agent/config, `CRIDockerd`).
  fileprivate static let genericKillScript: String = kill(
    in: .shellVariable,
    stopDockerPods: """
      if [ -d /run/k3s/cri-dockerd ] || [ -d \(K3sDataDirectory.shellVariable.path)/agent/cri-dockerd ]; then
      \(killDockerPods)fi
      """)

  private static let killDockerPods: String = renderStoredScript(.killDockerPods)

  /// Returns the script that removes k3s from a host, including its data.
  static func uninstall(_ role: K3sNodeRole, in data: K3sDataDirectory = .standard) -> String {
    guard data == .standard else { return renderUninstall(role, in: data) }
    return role == .server ? serverUninstall : agentUninstall
  }

  private static let serverUninstall: String = renderUninstall(.server, in: .standard)
  private static let agentUninstall: String = renderUninstall(.agent, in: .standard)

  /// Renders the uninstall script.
  ///
  /// With a custom data directory, the script deletes only the entries created by k3s. It also cleans the default
  /// directory this way, because the custom directory may be mounted there.
  private static func renderUninstall(_ role: K3sNodeRole, in data: K3sDataDirectory) -> String {
    let other: K3sNodeRole = role == .server ? .agent : .server
    let isCustom = data != .standard
    let both = "\(data.path) \(K3sDataDirectory.standard.path)"
    return renderStoredScript(
      .k3sUninstall(
        ownDataFunctions: isCustom ? renderScript(.ownData) : "",
        listOwnMounts: isCustom ? "own_mounts \(both);" : "",
        wholeDataDirectory: isCustom ? "" : data.path, service: role.service, other: other.service,
        removeOwnData: isCustom ? "remove_own_data \(both)" : ""))
  }

  /// Returns the instruction that uninstalls k3s and deletes its data.
  package static func uninstallInstruction(
    _ role: K3sNodeRole, cleanup: NetworkCleanup = .withoutEndpoint
  ) -> Instruction {
    let script = renderScript(
      .uninstallNode(
        installedScript: K3sPaths.uninstallScript(role), role: role.rawValue,
        defaultService: role.service, arguments: cleanup.arguments,
        k3sUninstallCustom: ScriptLibrary(Script(uninstall(role, in: .shellVariable))),
        k3sUninstall: ScriptLibrary(Script(uninstall(role)))))
    let stillMounted = Diagnostic(
      "k3s was stopped but not uninstalled",
      reason: "uninstalling would delete the contents of a mount under the k3s directories",
      remedy: "unmount the listed paths on the host, then run \(.resume); for reset, add"
        + " --no-snapshot, because the first run already saved the final snapshot")
    return .launch(
      BackgroundScript("uninstall k3s", script: script, timeout: 600, failures: [78: stillMounted]))
  }
}

extension ScriptLibrary {
  /// Defines `helix_kill_k3s`, which stops k3s and its containers.
  package static let killK3s = ScriptLibrary(
    .killK3s(k3sKillall: ScriptLibrary(Script(NodeScripts.genericKillScript))))
}
