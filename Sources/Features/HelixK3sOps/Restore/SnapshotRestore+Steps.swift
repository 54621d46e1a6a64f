import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The steps of each phase of a restore.
extension SnapshotRestore {
  /// Returns the phases that stop all servers, reset one, and move the etcd data aside on the others.
  ///
  /// The data stays until the reset has succeeded, so that the old cluster can start again after a failure. A recovery
  /// of quorum has no such cluster, and moves the data first.
  func replaceEtcd(with source: Source, _ peers: Peers) -> [[Step]] {
    let servers = cluster.servers.map(\.host).filter { !peers.serversWithoutK3s.contains($0) }
    let stop = source.continuesRestore ? stopK3sKeepingMarker : stopK3s
    let stops = servers.map { host in
      let (action, instructions) =
        if host == source.server.host {
          // After a reboot, the newer version must not start with the restored data.
          rollback == nil
            ? ("stop k3s", [stop]) : ("stop and disable k3s", [Self.disableK3s, stop])
        } else if source.path != nil {
          ("stop and disable k3s", [disableK3sAndMarkData, stop])
        } else {
          ("stop k3s and move the etcd data aside", [stop, moveDataAside])
        }
      return step("stop-\(host)", "\(action) on \(host)", on: host, instructions, timeout: 300)
    }
    let held = servers.filter { source.path != nil && $0 != source.server.host }
    return [stops, resetEtcd(to: source), moveData(on: held), replaceBinaries(on: servers)]
  }

  /// Moves the replaced data aside, after stopping k3s again in case it was started during the reset.
  func moveData(on hosts: [HostName]) -> [Step] {
    hosts.map { host in
      step(
        "move-\(host)", "move the etcd data aside on \(host)", on: host, [stopK3s, moveDataAside],
        timeout: 300)
    }
  }

  /// The line that identifies the snapshot in the marker files.
  var markerLine: String { "\(name) \(sha256 ?? "")" }

  /// Keeps a server from starting with its data after a reboot, or during an apply once the reset has succeeded.
  ///
  /// The reset completes in the background even if the run is interrupted. `ClusterState` then finds both markers.
  private var disableK3sAndMarkData: Instruction {
    .run(
      script: renderScript(
        """
        # disable k3s and mark the etcd data
        \(ScriptLibrary.dataDir)
        ! systemctl cat k3s.service >/dev/null 2>&1 || systemctl disable --quiet k3s.service || exit
        etcd=\(K3sDataDirectory.shellVariable.etcd)
        [ ! -d "$etcd" ] || printf '%s\\n' \(shellQuoted(markerLine)) >>"$etcd/helix-stopped-for" || exit
        sync "$etcd/helix-stopped-for" "$etcd" /etc/systemd/system/*.wants 2>/dev/null || :
        """))
  }

  /// Stops k3s; if k3s is running, first deletes any marker left by a completed restore.
  private var stopK3s: Instruction {
    .run(
      script: renderScript(
        """
        # stop k3s
        \(ScriptLibrary.dataDir)
        if systemctl is-active --quiet k3s.service; then rm -f \(Self.markerFile); fi
        \(Self.stopCommand)
        """))
  }

  /// Stops k3s and keeps the marker of an unfinished restore, whose server may be running after a reboot.
  private var stopK3sKeepingMarker: Instruction { .run(titled: "stop k3s", Self.stopCommand) }

  private static let disableK3s = Instruction.run(script: "systemctl disable --quiet k3s.service")

  static let stopCommand =
    "! systemctl cat k3s.service >/dev/null 2>&1 || systemctl stop k3s.service"

  /// Moves the etcd data aside, and disables k3s on an adopted server without a join address.
  ///
  /// Such a server would start a new cluster if it rebooted before the next apply.
  private var moveDataAside: Instruction {
    .run(
      script: renderScript(
        """
        # move the etcd data aside
        \(ScriptLibrary.dataDir)
        helix_with_config_files helix_file_records | grep -q '^key\tserver\t' ||
          systemctl disable --quiet k3s.service || :
        etcd=\(K3sDataDirectory.shellVariable.etcd)
        [ ! -d "$etcd" ] || mv "$etcd" "$etcd-before-restore-$(date +%s)"
        """))
  }

  static let resetStepName = "reset"
  static let startStepName = "start"

  /// Runs `k3s server --cluster-reset` in the background.
  func resetEtcd(to source: Source) -> [Step] {
    let host = source.server.host
    let origin = source.path == nil ? "the surviving member's data" : "snapshot \(name)"
    let script = renderScript(
      .restoreReset(
        binary: rollback?.newerHosts.contains(host) == true ? PreviousBinary.path : K3sPaths.binary,
        marker: markerLine, snapshot: source.path ?? "", isRemote: source.isRemote,
        prefersDownload: source.download != nil, deletesDownload: source.isRemote && part == .whole,
        usesOwnData: source.path == nil, directory: SnapshotList.directory(of: cluster, on: host),
        s3Flag: s3Flag(source)))
    return [
      step(
        Self.resetStepName, "restore etcd from \(origin) on \(host)", on: host,
        [source.configuredAddress?.instruction].compactMap(\.self) + [
          .write(FileWrite(path: K3sPaths.token, content: tokenLine, mode: "0600")),
          .launch(
            BackgroundScript(
              "restore etcd from \(origin)", script: script, timeout: 3600,
              failures: source.stopsRunningCluster
                ? [Self.oldDataKeptStatus: oldDataKeptError] : nil)),
        ])
    ]
  }

  /// The exit status with which restore-reset.sh reports that the old data is in place.
  private static let oldDataKeptStatus = 70

  /// Starts the restored server, waits until it is healthy, and reads and records the CA of the snapshot.
  func startServer(_ server: K3sCluster.Member, _ peers: Peers) -> [Step] {
    let gate = HealthGate(node: node(server), usesSQLite: isSQLite)
    var start: [Instruction] = [
      .run(
        script: """
          systemctl enable --quiet k3s.service
          systemctl reset-failed k3s.service 2>/dev/null || true
          systemctl --no-block start k3s.service
          """)
    ]
    start += peers.endangeredAgents?.stopAutoscalerDuringStart ?? []
    start.append(.wait(gate.apiReady))
    start += peers.addressUpdate?.afterStart ?? []
    start += beforeFirstWrite
    start += peers.endangeredAgents?.stopAutoscaler ?? []
    start.append(Self.deletePassword(of: server.nodeName))
    // A move has paused all webhooks, and resumes them itself.
    if !isPartOfMove { start.append(Self.admitServer(server.nodeName)) }
    let recordCA: [Instruction] = [
      .learn(
        JoinPoint.Identity.name,
        script:
          renderScript(
            "set -e\n\(ScriptLibrary.caHash)\nhelix_ca_hash <\(node(server).dataDirectory.serverCA)"
          )),
      .feed(
        StdinScript(
          "record the current CA",
          script:
            renderScript(
              "\(ScriptLibrary.caHistory)\nread -r wanted\nhelix_record_restored_ca \"$wanted\""),
          input: caHashLine)),
    ]
    return [
      step(
        Self.startStepName, "start cluster \(cluster.name) on \(server.host)", on: server.host,
        start + gate.localChecks.map { .wait($0) } + recordCA)
    ]
  }

  /// Deletes stale Node objects.
  ///
  /// A Node is stale if another machine now has its name, or if it is both unreachable and absent from the inventory.
  func deleteStaleNodes(on host: HostName, _ peers: Peers) -> [Step] {
    let keptLabel: String = keepsPoolNodes ? AgentPools.poolLabel : cloudAgents?.label ?? ""
    let script = renderScript(
      .restoreDeleteNodes(
        machines: peers.machines.map { "\($0.name) \($0.id)" }.joined(separator: "\n"),
        declared: cluster.members.map(\.nodeName).joined(separator: " "), keptLabel: keptLabel))
    return [
      step(
        "forget", "delete stale Node objects using the API on \(host)", on: host,
        [.launch(BackgroundScript("delete stale Node objects", script: script, timeout: 900))])
    ]
  }

  /// Prepares the other servers and the agents to join the restored server.
  func prepareToRejoin(_ restored: HostName, _ peers: Peers) -> [Step] {
    func prepare(_ host: HostName, _ role: K3sNodeRole, title: String) -> Step {
      let script = renderScript(
        .restoreRejoin(role: role.rawValue, mayRestart: peers.olderBinaries[host] == nil))
      return step(
        "detach-\(host)", title, on: host,
        [peers.joinAddressUpdates[host], role == .agent ? binaryReplacement(on: host) : nil]
          .compactMap(\.self) + [
            .feed(
              StdinScript(
                "compare the CA on \(host) with the restored CA", script: script, input: caHashLine)
            )
          ],
        timeout: 300)
    }
    let servers = cluster.servers.map(\.host).filter {
      $0 != restored && !peers.serversWithoutK3s.contains($0)
    }
    return servers.map { prepare($0, .server, title: "prepare \($0) to rejoin the cluster") }
      + peers.agents.map { prepare($0, .agent, title: "prepare \($0) to register again") }
  }

  func node(_ member: K3sCluster.Member, _ role: K3sNodeRole = .server) -> K3sNode {
    cluster.node(
      member, role, at: location ?? SourceLocation(file: name, line: 1, column: 1), for: operation)
  }

  private var tokenLine: TemplateText { "\(secret: cluster.token.coded(.trimmed))\n" }
  private var caHashLine: TemplateText { "\(learned: JoinPoint.Identity.name)\n" }

  /// Returns the flag that selects where k3s looks for the snapshot, overriding config.yaml.
  private func s3Flag(_ source: Source) -> String {
    guard source.isRemote else { return "--etcd-s3=false" }
    if case .data(let folder) = part { return "--etcd-s3-folder=\(folder)" }
    guard let folder = source.folder, !folder.isEmpty else { return "" }
    return "--etcd-s3-folder=\(folder)"
  }
}
