import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Starts a rotation of the Secrets encryption key, or advances it by one stage; `RotateSecretsKey` lists the phases.
///
/// Each stage changes the keys on one server. The other servers must restart to load the keys before the next stage.
/// Each run therefore reads the current stage from the servers, advances it, and performs a rolling restart. The
/// one-step k3s command `rotate-keys` is not used, because a crash can lose the new key (k3s issue 13763).
struct SecretsKeyRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "secrets-key")
  let cluster: K3sCluster
  let isNew: Bool

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] { SecretsKeyStage.requiredFacts(cluster) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let stage = try SecretsKeyStage.read(cluster, &facts)
    let checks = RotationChecks(cluster: cluster, subject: .secretsKey)
    if stage.serversFailingToStart.isEmpty,
      let diagnostic = try checks.refusal(&facts) ?? checks.oldVersionRefusal(clusterState)
    {
      return .refused(diagnostic)
    }
    guard stage.isEncrypted else { return .refused(encryptionDisabledError) }
    guard cluster.serverSettings["secrets-encryption-provider"]?.texts != ["secretbox"] else {
      return .refused(secretboxUnsupportedError)
    }
    if let host = stage.serverWithUnknownKey { return .refused(unknownKeyError(host)) }
    // Refuse if a server is missing from the inventory, because k3s requires matching keys on all servers.
    let declared = Set(cluster.servers.map(\.nodeName))
    if let node = clusterState.nodes.filter({ $0.value.encryptionConfigHash != nil }).keys.sorted()
      .first(where: { !declared.contains($0) })
    {
      return .refused(clusterState.nameMismatch(node) ?? undeclaredServerError(node))
    }
    // Run the stage on the first running server in rollout order. If no server is running, only do repairs.
    let server = clusterState.inRolloutOrder(clusterState.runningServers).first?.host
    let command = server == nil ? nil : stage.command(isNew: isNew)
    guard command != nil || !stage.serversFailingToStart.isEmpty else {
      return .unchanged(
        reason: stage.outdatedServers.isEmpty
          ? "all servers have the same keys" : "an earlier run already changed the keys")
    }
    var change = rotationChange(command, stage, on: server ?? cluster.servers[0].host)
    if server == nil { change.warnings.append(keyLossWarning) }
    // The repair restarts these servers before the rollout could reinstall their binaries.
    for member in cluster.servers where stage.serversFailingToStart.contains(member.host) {
      let node = cluster.node(member, .server, at: cluster.version.location, for: .apply)
      if case .refused(let diagnostic) = try node.outcome(startingK3s: change, &facts) {
        return .refused(diagnostic)
      }
    }
    return .change(change)
  }

  private func rotationChange(
    _ command: Command?, _ stage: SecretsKeyStage, on server: HostName
  ) -> ResourceChange {
    var fields = stage.serversFailingToStart.map {
      FieldChange(
        "\(cluster.dataDirectory(of: $0, .server).secretsKey) on \($0)",
        before: "newer than in etcd",
        after: "the copy from etcd (the current file is kept as a backup)")
    }
    if let command {
      fields.append(FieldChange("stage", before: stage.name, after: command.resultingStage))
    }
    return ResourceChange(
      .replace, fields: fields,
      reason: command.map { "stage \($0.stageNumber) of 3" }
        ?? "k3s cannot start with its current encryption keys",
      warnings: command == nil || command == .reencrypt ? [] : [restartWarning],
      steps: steps(command, stage, on: server))
  }

  private var restartWarning: Diagnostic {
    Diagnostic(
      "all servers restart once for each stage",
      reason: "every server must load the keys of one stage before the next starts: prepare,"
        + " rotate, reencrypt",
      remedy: "if the rotation is interrupted, run \(.resume)", severity: .warning)
  }

  private var keyLossWarning: Diagnostic {
    Diagnostic(
      "cannot check whether any Secret is encrypted with the keys that will be moved aside",
      reason: "no server is running; Secrets may need these keys if k3s secrets-encrypt"
        + " rotate-keys was interrupted",
      remedy: "if that happened, do not continue; see https://github.com/k3s-io/k3s/issues/13763",
      severity: .warning)
  }

  private var encryptionDisabledError: Diagnostic {
    Diagnostic(
      "Secrets encryption is not enabled in cluster \(cluster.name)",
      reason: "k3s was started without secrets-encryption",
      remedy: "enable it with the k3s CLI; see https://docs.k3s.io/cli/secrets-encrypt")
  }

  private func unknownKeyError(_ host: HostName) -> Diagnostic {
    Diagnostic(
      "\(host) has a Secrets encryption key that no other server has",
      reason: "k3s secrets-encrypt rotate-keys was interrupted on that host, and Secrets may"
        + " already be encrypted with the key",
      remedy:
        "do not delete \(cluster.dataDirectory(of: host, .server).secretsKey) on \(host); see"
        + " https://github.com/k3s-io/k3s/issues/13763",
      at: .host(host, address: nil))
  }

  private func undeclaredServerError(_ node: String) -> Diagnostic {
    Diagnostic(
      "\(node) is a server of cluster \(cluster.name) but is not in the inventory",
      reason: "k3s rotates the key only if every server completes each stage",
      remedy: "remove it: \(.remove([node]))")
  }

  private var secretboxUnsupportedError: Diagnostic {
    Diagnostic(
      "helix-infra cannot rotate the key of the secretbox provider",
      reason:
        "k3s supports this only with its rotate-keys command, which can lose the new key in a crash",
      remedy: "see https://docs.k3s.io/cli/secrets-encrypt")
  }
}

/// Completes a stage by waiting until all servers have the same keys.
struct SecretsKeysMatch: Resource {
  static let matchingKeysWait = Wait(
    "all servers have the same encryption keys",
    script: renderScript(
      """
      \(ScriptLibrary.dataDir)
      \(ScriptLibrary.supervisorURL)
      \(K3sPaths.binary) secrets-encrypt status -o json ${helix_data_flag:+"$helix_data_flag"} | grep -q '"hashmatch": *true'
      """),
    timeout: 300, interval: 2)
  let cluster: K3sCluster

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "secrets-keys-match") }
  var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) })
  }
  var requiredFacts: [FactQuery] { SecretsKeyStage.requiredFacts(cluster) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let restarts = cluster.servers.contains { facts.changing(ClusterState.service($0.host)) != nil }
    guard restarts, let server = clusterState.runningServers.first?.host else {
      return .unchanged(reason: "no server needs a restart")
    }
    return .change(
      ResourceChange(
        .update, reason: "all servers must have the same keys before the next stage",
        steps: [
          step(
            "check", "verify that all servers have the same encryption keys, on \(server)",
            on: server,
            [.wait(Self.matchingKeysWait)])
        ]))
  }
}

// MARK: - Stages

extension SecretsKeyRotation {
  /// The subcommands of `k3s secrets-encrypt`, in order.
  enum Command: String, CaseIterable {
    case prepare, rotate, reencrypt

    var stageNumber: Int { (Self.allCases.firstIndex(of: self) ?? 0) + 1 }

    /// The stage that k3s reports after this subcommand completes.
    var resultingStage: String { self == .reencrypt ? "reencrypt_finished" : rawValue }

    var title: String {
      switch self {
      case .prepare: "add a new Secrets encryption key"
      case .rotate: "switch to the new Secrets encryption key"
      case .reencrypt: "re-encrypt all Secrets and remove the old key"
      }
    }

    var script: String {
      renderScript(.rotateSecretsKey(subcommand: rawValue, result: resultingStage))
    }
  }
}

// MARK: - Steps

extension SecretsKeyRotation {
  /// Repairs servers that cannot start by reloading their encryption keys from the datastore.
  ///
  /// An interrupted stage can leave the key file newer than the datastore's copy, which makes k3s exit at startup. The
  /// datastore still has every key in use (k3s pkg/cluster/bootstrap.go, `ReconcileBootstrapData`).
  func repairServers(_ hosts: [HostName]) -> [Step] {
    let moveKeysAside = renderScript(
      """
      # move the encryption keys aside
      \(BinaryRecord.verifyScript)
      \(ScriptLibrary.dataDir)
      aside=$(date +%s)
      for file in \(K3sDataDirectory.shellVariable.secretsKey) \(K3sDataDirectory.shellVariable.secretsState); do
        [ ! -e "$file" ] || mv "$file" "$file.$aside"
      done
      systemctl reset-failed k3s.service 2>/dev/null || :
      systemctl --no-block restart k3s.service
      """)
    return hosts.map { host in
      let node = cluster.node(
        .init(host: host, address: ""), .server, at: cluster.version.location, for: .apply)
      return step(
        "repair-\(host)", "reload the encryption keys from etcd on \(host)", on: host,
        [.run(script: moveKeysAside)] + HealthGate(node: node).localChecks.map { .wait($0) },
        healthyVoterOnSuccess: host)
    }
  }

  func saveSnapshot(on server: HostName) -> [Step] {
    [
      SnapshotList.save(
        StepID(address, "snapshot"), as: "before-secrets-key", of: cluster, on: server)
    ]
  }

  func runStage(_ command: Command?, _ stage: SecretsKeyStage, on server: HostName) -> [Step] {
    guard let command else { return [] }
    let script = BackgroundScript(
      "secrets-encrypt \(command)", script: command.script, timeout: 3 * 3600,
      failures: [
        1: Diagnostic(
          "k3s on \(server) did not complete the \(command) stage",
          remedy: "to resume the rotation, run \(.resume)")
      ])
    return [
      step(
        command.rawValue, "\(command.title) on \(server)", on: server,
        (stage.serversFailingToStart.isEmpty ? [] : [.wait(SecretsKeysMatch.matchingKeysWait)]) + [
          .launch(script)
        ])
    ]
  }
}
