import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Replaces the cluster's certificate authorities; `RotateAuthorities` lists the phases.
///
/// The old authorities sign the new ones, so nodes with either trust each other during a rolling restart. k3s first
/// stores the new ones only in its datastore: a server loads them when it restarts, and so does an agent whose token
/// names them.
struct AuthorityRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "certificate-authorities")
  static let storeStep = StepID(address, "store")
  let cluster: K3sCluster

  /// The directory in which one server creates the authorities, next to the current keys in the k3s data directory.
  fileprivate static let directory = "\(K3sDataDirectory.onHost.server)/rotate-ca"
  private static let recentlyReplaced = Fact.recentlyWritten(
    K3sDataDirectory.onHost.serverCA, id: "k3s-ca-replaced", using: [.dataDir])

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.agents.map { FactQuery(K3sHostState.fact, on: $0.host) }
      + cluster.servers.map { FactQuery(Self.recentlyReplaced, on: $0.host) }
  }

  /// Whether this run creates a CA, instead of resuming the rotation of an earlier run.
  static func startsNewRotation(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    let clusterState = try ClusterState.read(cluster, &facts)
    guard clusterState.serversWithFormerCA.isEmpty else {
      // If no server has the new CA, it was created but may not have been stored.
      return !clusterState.states.values.contains { $0.serverCA == clusterState.caHistory.last }
    }
    return clusterState.agentsWithFormerCA(facts.observation).isEmpty
      && !wasJustReplaced(clusterState, facts)
  }

  /// Whether the CA was just replaced, so that repeating the command for an unreachable agent starts no new rotation.
  private static func wasJustReplaced(_ clusterState: ClusterState, _ facts: FactReader) -> Bool {
    let earlier = clusterState.caHistory.dropLast()
    // A CA that the cluster had before was restored from a snapshot.
    guard let ca = clusterState.ca, !earlier.isEmpty, !earlier.contains(ca) else { return false }
    return clusterState.cluster.servers.allSatisfy {
      facts.observation.value(of: recentlyReplaced, on: $0.host) == true
    }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    guard try Self.startsNewRotation(cluster, &facts) else {
      return .unchanged(
        reason: "the CA was rotated within the last hour, or nodes still need to load the new CA")
    }
    let checks = RotationChecks(cluster: cluster, subject: "the cluster CA")
    if let diagnostic = try checks.refusal(&facts) ?? checks.oldVersionRefusal(clusterState) {
      return .refused(diagnostic)
    }
    return .change(change(clusterState, on: cluster.servers[0].host))
  }

  private func change(_ clusterState: ClusterState, on server: HostName) -> ResourceChange {
    ResourceChange(
      .replace,
      fields: [
        FieldChange(
          "CA hash", before: clusterState.ca.map(abbreviatedHash), after: "known after apply")
      ],
      reason: "requested",
      warnings: [
        Diagnostic(
          "certificates issued by the old CAs remain valid until they expire",
          reason: "the old CAs cross-sign the new ones so that no node loses its connection",
          remedy: "to revoke a user's access, see docs/guides/rotate-credentials.md",
          severity: .warning)
      ] + poolWarnings(clusterState), steps: steps(on: server))
  }

  private func poolWarnings(_ clusterState: ClusterState) -> [Diagnostic] {
    let nodes = clusterState.nodes.filter { $0.value.pool != nil }.keys.sorted()
    guard !nodes.isEmpty else { return [] }
    return [
      Diagnostic(
        "\(shortList(nodes)) will not rejoin the cluster after a reboot",
        reason: "node pool instances keep a join token that contains the hash of the old CA",
        remedy:
          "after the rotation, drain these nodes one at a time and delete their"
          + " instances; the node pool replaces them",
        severity: .warning)
    ]
  }
}

extension ClusterState {
  /// Returns the reachable agents that have not yet restarted with the new CA.
  func agentsWithFormerCA(_ observation: Observation) -> [HostName] {
    cluster.agents.map(\.host).filter {
      isFormerCA(observation.value(of: K3sHostState.fact, on: $0)?.agentCA)
    }
  }
}

// MARK: - Steps

extension AuthorityRotation {
  static let createScript = renderScript(
    PackageResources.rotate_ca_create_sh, using: [.dataDir, .caHash])

  func saveSnapshot(on server: HostName) -> [Step] {
    [
      SnapshotList.save(
        StepID(address, "snapshot"), as: "before-certificate-authorities", of: cluster, on: server)
    ]
  }

  func createAuthorities(on server: HostName) -> [Step] {
    let hash = """
      \(ScriptLibrary.dataDir)
      \(ScriptLibrary.caHash)
      helix_ca_hash <\(Self.directory)/tls/server-ca.crt
      """
    return [
      step(
        "make", "create a new CA on \(server)", on: server,
        [
          .run(titled: "create the certificate authorities", Self.createScript),
          .learn(JoinPoint.Identity.name, script: hash),
        ])
    ]
  }

  /// Records the old and new CA hashes, so that a later plan does not report servers that differ as two clusters.
  func recordBothHashes() -> [Step] {
    let record = StdinScript(
      "record the CA",
      script: renderScript(
        PackageResources.rotate_ca_record_sh, using: [.dataDir, .caHash, .caHistory]),
      input: "\(learned: JoinPoint.Identity.name)\n")
    return cluster.servers.map { member in
      step(
        "note-\(member.nodeName)", "record the old and the new CA on \(member.host)",
        on: member.host, [.feed(record)])
    }
  }

  func storeInDatastore(on server: HostName) -> [Step] {
    // The cause of a failure is only in the journal.
    let script = """
      # store the new CA
      \(ScriptLibrary.dataDir)
      \(K3sPaths.binary) certificate rotate-ca --path=\(Self.directory) ${helix_data_flag:+"$helix_data_flag"} || {
        journalctl -u k3s -n 200 -o cat | grep 'certificate error' | tail -n 1 >&2
        exit 1
      }
      """
    return [
      step(
        Self.storeStep.name, "store the new CA in the datastore on \(server)", on: server,
        run: script)
    ]
  }
}

/// Saves the first snapshot with the new authorities, and deletes the directory in which they were created.
struct NewAuthoritiesSnapshot: Resource {
  let cluster: K3sCluster

  private var save: SnapshotSave {
    SnapshotSave(cluster: cluster, name: "new-certificate-authorities")
  }
  var address: ResourceAddress { save.address }
  var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) })
  }
  var requiredFacts: [FactQuery] { save.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard dependencies.targets(.succeeded).contains(where: { facts.changing($0) != nil }) else {
      return .unchanged(reason: "no server switches to a new CA")
    }
    let outcome = try save.compare(&facts)
    guard case .change(var change) = outcome else { return outcome }
    let server = cluster.servers[0].host
    change.steps.append(
      step(
        "tidy", "delete the temporary copy of the CA keys on \(server)", on: server,
        run:
          "# delete the staged CA\n\(ScriptLibrary.dataDir)\nrm -rf \(AuthorityRotation.directory)")
    )
    return .change(change)
  }
}
