package import HelixModel
package import HelixPlan
package import HelixSpec

/// The systemd unit and the scripts next to k3s, laid out as the official installer lays them out.
package enum NodeScripts {
  static func unit(_ role: K3sNodeRole) -> String {
    """
    # \(GeneratedFile.mark); settings belong into \(K3sPaths.config)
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

  /// Stops k3s and everything that it started, and removes its networks and mounts; data is kept.
  static let kill = stored(PackageResources.k3s_killall_sh)

  /// Returns the kill script for a data directory.
  ///
  /// k3s also runs binaries that are already extracted in the default directory (cmd/k3s/main.go, `extract`).
  static func kill(in data: K3sDataDirectory) -> String {
    guard data != .standard else { return kill }
    let standard = K3sDataDirectory.standard.path
    let shims = "data/*/bin/containerd-shim*"
    return kill.replacing("\(standard)/agent/", with: "\(data.path)/agent/")
      .replacing("\(standard)/\(shims)", with: "\(data.path)/\(shims) | \(standard)/\(shims)")
      .replacing("for bin in ", with: "for bin in \(data.path)/data/*/bin ")
  }

  /// Returns the kill script that a node stores; only with `docker: true` does it use Docker.
  static func kill(on node: K3sNode) -> String {
    let usesDocker = node.cluster.settings(of: node.host, node.role)["docker"]?.texts == ["true"]
    return kill(in: node.dataDirectory, adding: usesDocker ? "\(killDockerPods)\n" : "")
  }

  /// The kill script for a host whose settings are unknown.
  ///
  /// k3s has these directories only with `docker: true` (pkg/agent/config, `CRIDockerd`).
  fileprivate static let killOnAnyHost = kill(
    in: .onHost,
    adding: """
      if [ -d /run/k3s/cri-dockerd ] || [ -d \(K3sDataDirectory.onHost.path)/agent/cri-dockerd ]; then
      \(killDockerPods)fi

      """)

  private static let killDockerPods = stored(PackageResources.kill_docker_pods_sh)

  /// Returns the kill script with further commands, which run after k3s has stopped and before volumes are unmounted.
  private static func kill(in data: K3sDataDirectory, adding commands: String) -> String {
    let next = "# Innermost mounts first"
    return kill(in: data).replacing(next, with: commands + next)
  }

  /// Removes k3s from a host, including its data.
  static func uninstall(_ role: K3sNodeRole) -> String {
    role == .server ? serverUninstall : agentUninstall
  }

  /// Returns the uninstall script for a data directory; in a custom one it deletes only the entries of k3s.
  ///
  /// It then treats the default directory in the same way, because that may be a mount of the custom one.
  static func uninstall(_ role: K3sNodeRole, in data: K3sDataDirectory) -> String {
    guard data != .standard else { return uninstall(role) }
    let standard = K3sDataDirectory.standard.path
    let both = "\(data.path) \(standard)"
    return uninstall(role).replacing(" \(standard) ", with: " ")
      .replacing(
        "\nmounted=$(",
        with: "\n\(ScriptLibrary.ownData)\nmounted=$(own_mounts \(both); "
      )
      .replacing("\nrm -rf /etc/", with: "\nremove_own_data \(both)\nrm -rf /etc/")
  }

  private static let serverUninstall = uninstall(.server, keeping: .agent)
  private static let agentUninstall = uninstall(.agent, keeping: .server)

  private static func uninstall(_ role: K3sNodeRole, keeping other: K3sNodeRole) -> String {
    stored(PackageResources.k3s_uninstall_sh)
      .replacing("@service@", with: role.service).replacing("@other@", with: other.service)
  }

  /// Returns a script as hosts store it: with its comments and empty lines, without lint directives.
  ///
  /// Plans compare these files by digest, so any edit, also of a comment, rewrites them on every node.
  private static func stored(_ source: [UInt8]) -> String {
    String(decoding: source, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
      .filter { !$0.drop { $0 == " " }.hasPrefix("# shellcheck ") }.joined(separator: "\n")
  }

  /// Returns the advice to uninstall k3s, which names the data that is lost.
  package static func uninstalling(_ role: K3sNodeRole) -> String {
    let data =
      role == .server
      ? "cluster data, snapshots and local volumes" : "local volumes"
    return
      "run \(K3sPaths.uninstallScript(role)) on the host (this deletes its \(data), so back them up first)"
  }

  /// Returns the instruction that uninstalls k3s and deletes its data.
  package static func uninstallation(_ role: K3sNodeRole) -> Instruction {
    let script = renderScript(
      PackageResources.uninstall_node_sh,
      [
        "installed_script": K3sPaths.uninstallScript(role), "role": role.rawValue,
        "default_service": role.service,
      ],
      using: [
        .killK3s, .ownData, .removeKeepalived,
        ScriptLibrary("k3s-uninstall.sh", Array(uninstall(role).utf8)),
        ScriptLibrary("k3s-uninstall-custom.sh", Array(uninstall(role, in: .onHost).utf8)),
      ])
    let stillMounted = Diagnostic(
      "k3s was stopped but not uninstalled",
      reason: "uninstalling would delete the contents of a mount under the k3s directories",
      remedy: "unmount the listed paths on the host, then run the same command again; for"
        + " reset, add --no-snapshot, because the first run already saved the final snapshot")
    return .launch(
      BackgroundScript("uninstall k3s", script: script, timeout: 600, failures: [78: stillMounted]))
  }
}

extension ScriptLibrary {
  static let dropInLink = ScriptLibrary("drop-in-link.sh", PackageResources.drop_in_link_sh)
  fileprivate static let ownData = ScriptLibrary("own-data.sh", PackageResources.own_data_sh)
  /// Defines `helix_kill_k3s`, which stops k3s and its containers.
  package static let killK3s = ScriptLibrary(
    "kill-k3s.sh", PackageResources.kill_k3s_sh,
    using: [.dataDir, ScriptLibrary("k3s-killall.sh", Array(NodeScripts.killOnAnyHost.utf8))])
}
