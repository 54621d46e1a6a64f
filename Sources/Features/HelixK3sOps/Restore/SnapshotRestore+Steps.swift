import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The steps of each phase of a restore.
extension SnapshotRestore {
  /// Verifies the snapshot on the server, uploading it first if it is a local file.
  ///
  /// Snapshots in S3 cannot be verified here.
  func checkSnapshot(_ source: Source) -> [Step] {
    guard let path = source.path, !source.isRemote else { return [] }
    let script = renderScript(
      PackageResources.restore_check_sh,
      [
        "snapshot": path, "allows_newer_version": allowsNewerVersion,
        "secret_name": cluster.token.rawValue, "is_sqlite": isSQLite,
      ], using: [.tokenKey, .snapshotFile])
    let check = StdinScript("check that \(name) can be restored", script: script, input: tokenLine)
    let host = source.server.host
    return [
      step(
        "check", "check the snapshot's integrity, k3s version and token on \(host)", on: host,
        upload(to: path) + [.feed(check)], timeout: 3600)
    ]
  }

  /// Stops all servers, and moves the etcd data aside on every server except `host`.
  ///
  /// Moving the data before the reset prevents those servers from restarting the old cluster after an interruption.
  /// k3s is also disabled on adopted servers without a join address. Such a server would start a new cluster if it
  /// rebooted before the next apply.
  func stopServers(keepingDataOf host: HostName) -> [Step] {
    // If k3s is running, delete the restore marker. It can only be left over from a completed restore.
    let stop = Instruction.run(
      script: """
        # stop k3s
        \(ScriptLibrary.dataDir)
        if systemctl is-active --quiet k3s.service; then rm -f \(Self.markerFile); fi
        ! systemctl cat k3s.service >/dev/null 2>&1 || systemctl stop k3s.service
        """)
    let moveDataAside = Instruction.run(
      script: """
        # move the etcd data aside
        \(ScriptLibrary.dataDir)
        helix_with_config_files helix_file_records | grep -q '^key\tserver\t' ||
          systemctl disable --quiet k3s.service || :
        etcd=\(K3sDataDirectory.shellVariable.etcd)
        [ ! -d "$etcd" ] || mv "$etcd" "$etcd-before-restore-$(date +%s)"
        """)
    return cluster.servers.map { server in
      let keepsData = server.host == host
      return step(
        "stop-\(server.host)",
        keepsData
          ? "stop k3s on \(host)" : "stop k3s and move the etcd data aside on \(server.host)",
        on: server.host, keepsData ? [stop] : [stop, moveDataAside], timeout: 300)
    }
  }

  static let resetStep = "reset"

  /// Runs `k3s server --cluster-reset` in the background.
  func resetEtcd(to source: Source) -> [Step] {
    let host = source.server.host
    let origin = source.path == nil ? "the surviving member's data" : "snapshot \(name)"
    let script = renderScript(
      PackageResources.restore_reset_sh,
      [
        "marker": "\(name) \(sha256 ?? "")", "snapshot": source.path ?? "",
        "is_remote": source.isRemote, "uses_own_data": source.path == nil,
        "directory": SnapshotList.directory(of: cluster, on: host), "s3_flag": s3Flag(source),
      ], using: [.dataDir, .k3sEnvironment, .redact, .restoreRecord])
    return [
      step(
        Self.resetStep, "restore etcd from \(origin) on \(host)", on: host,
        [
          .write(FileWrite(path: K3sPaths.token, content: tokenLine, mode: "0600")),
          .launch(BackgroundScript("restore etcd from \(origin)", script: script, timeout: 3600)),
        ])
    ]
  }

  /// Starts the restored server, waits until it is healthy, and reads and records the CA of the snapshot.
  func startServer(_ server: K3sCluster.Member) -> [Step] {
    let gate = HealthGate(node: node(server), usesSQLite: isSQLite)
    let start: [Instruction] = [
      .run(
        script: """
          systemctl enable --quiet k3s.service
          systemctl reset-failed k3s.service 2>/dev/null || true
          systemctl --no-block start k3s.service
          """),
      .wait(gate.apiReady),
      // Delete the node password, because the snapshot may contain the password of an earlier machine.
      .run(script: NodeDeletion(name: server.nodeName).deletePassword),
    ]
    let recordCA: [Instruction] = [
      .learn(
        JoinPoint.Identity.name,
        script:
          "set -e\n\(ScriptLibrary.caHash)\nhelix_ca_hash <\(node(server).dataDirectory.serverCA)"),
      .feed(
        StdinScript(
          "record the current CA",
          script:
            "\(ScriptLibrary.caHistory)\nread -r wanted\nhelix_record_restored_ca \"$wanted\"",
          input: caHashLine)),
    ]
    return [
      step(
        "start", "start cluster \(cluster.name) on \(server.host)", on: server.host,
        start + gate.localChecks.map { .wait($0) } + recordCA)
    ]
  }

  /// Deletes stale Node objects.
  ///
  /// A Node is stale if another machine now has its name, or if it is both unreachable and absent from the inventory.
  func deleteStaleNodes(on host: HostName, _ peers: Peers) -> [Step] {
    let script = renderScript(
      PackageResources.restore_delete_nodes_sh,
      [
        "machines": peers.machines.map { "\($0.name) \($0.id)" }.joined(separator: "\n"),
        "declared": cluster.members.map(\.nodeName).joined(separator: " "),
      ], using: [.dataDir, .kubectl])
    return [
      step(
        "forget", "delete stale Node objects using the API on \(host)", on: host,
        [.run(titled: "delete stale Node objects", script)], timeout: 300)
    ]
  }

  /// Prepares the other servers and the agents to join the restored server.
  func prepareToRejoin(_ restored: HostName, _ peers: Peers) -> [Step] {
    func prepare(_ host: HostName, _ role: K3sNodeRole, title: String) -> Step {
      let script = renderScript(
        PackageResources.restore_rejoin_sh, ["role": role.rawValue],
        using: [.dataDir, .caHash, .caHistory])
      return step(
        "detach-\(host)", title, on: host,
        [
          .feed(
            StdinScript(
              "compare the CA on \(host) with the restored CA", script: script, input: caHashLine))
        ],
        timeout: 300)
    }
    let servers = cluster.servers.map(\.host).filter { $0 != restored }
    return servers.map { prepare($0, .server, title: "prepare \($0) to rejoin the cluster") }
      + peers.agents.map { prepare($0, .agent, title: "prepare \($0) to register again") }
  }

  /// The name of the first step after the cluster has been restored.
  static let readRestoreTimeStepName = "read-restore"

  func readRestoreTime(on host: HostName) -> [Step] {
    [ContainerRestart.readRestoreTime(StepID(address, Self.readRestoreTimeStepName), on: host)]
  }

  /// Restarts the containers on the restored server and the reachable agents, one node at a time.
  ///
  /// The remaining nodes continue after a failure, because they may run the cluster's DNS. If an agent cannot connect
  /// yet, `K3sContainers` restarts its containers during the next apply.
  func restartContainers(_ server: K3sCluster.Member, _ peers: Peers) -> [Step] {
    let agents = cluster.agents.filter { peers.agents.contains($0.host) }.map { node($0, .agent) }
    var steps: [Step] = []
    for target in [node(server)] + agents {
      var restart = ContainerRestart(on: target, mayDefer: target.role == .agent)
        .step(StepID(address, "containers-\(target.host)"))
      restart.follows = steps.suffix(1).map(\.id)
      steps.append(restart)
    }
    return steps
  }

  func node(_ member: K3sCluster.Member, _ role: K3sNodeRole = .server) -> K3sNode {
    cluster.node(
      member, role, at: location ?? SourceLocation(file: name, line: 1, column: 1))
  }

  private var tokenLine: TemplateText { "\(secret: cluster.token.coded(.trimmed))\n" }
  private var caHashLine: TemplateText { "\(learned: JoinPoint.Identity.name)\n" }

  private func upload(to path: String) -> [Instruction] {
    guard let sha256 else { return [] }
    return [
      .run(script: "umask 077; mkdir -p \"$(dirname \(shellQuoted(path)))\""),
      .upload(FileUpload(localPath: name, path: path, sha256: sha256)),
    ]
  }

  /// Returns the flag that selects where k3s looks for the snapshot, overriding config.yaml.
  private func s3Flag(_ source: Source) -> String {
    guard source.isRemote else { return "--etcd-s3=false" }
    guard case .data(let folder) = part else { return "" }
    return "--etcd-s3-folder=\(folder)"
  }
}
