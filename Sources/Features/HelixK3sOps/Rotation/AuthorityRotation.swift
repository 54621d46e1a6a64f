import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Replaces the cluster's certificate authorities; `RotateAuthorities` lists the phases.
///
/// The old CAs cross-sign the new CAs, so all nodes trust each other during the rolling restart. At first, k3s stores
/// the new CAs only in its datastore. A server loads them when it restarts. An agent loads them when it restarts with
/// the new CA hash in its token.
struct AuthorityRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "certificate-authorities")
  static let storeStep = StepID(address, "store")
  let cluster: K3sCluster

  /// The staging directory for the new CAs, next to the current keys in the k3s data directory.
  fileprivate static let directory = "\(K3sDataDirectory.shellVariable.server)/rotate-ca"
  private static let recentlyReplacedFact = Fact.recentlyWritten(
    K3sDataDirectory.shellVariable.serverCA, id: "k3s-ca-replaced", using: [.dataDir])

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.agents.map { FactQuery(K3sHostState.fact, on: $0.host) }
      + cluster.servers.map { FactQuery(Self.recentlyReplacedFact, on: $0.host) }
  }

  /// Whether this run creates a CA, instead of resuming the rotation of an earlier run.
  static func startsNewRotation(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    guard clusterState.serversWithFormerCA.isEmpty else {
      // Start over if no server has the new CA. The earlier run created it but may not have stored it.
      return !clusterState.states.values.contains { $0.serverCA == clusterState.caHistory.last }
    }
    return clusterState.agentsWithFormerCA(facts.observation).isEmpty
      && !wasJustReplaced(clusterState, facts)
  }

  /// Returns whether the CA was replaced within the last hour.
  ///
  /// During that hour, rerunning the command for a previously unreachable agent does not start a new rotation.
  private static func wasJustReplaced(_ clusterState: ClusterState, _ facts: FactReader) -> Bool {
    let earlier = clusterState.caHistory.dropLast()
    // If the current CA appears earlier in the history, it came from a snapshot restore, not a rotation.
    guard let ca = clusterState.ca, !earlier.isEmpty, !earlier.contains(ca) else { return false }
    return clusterState.cluster.servers.allSatisfy {
      facts.observation.value(of: recentlyReplacedFact, on: $0.host) == true
    }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    guard try Self.startsNewRotation(cluster, &facts) else {
      return .unchanged(
        reason: "the CA was rotated within the last hour, or nodes still need to load the new CA")
    }
    let checks = RotationChecks(cluster: cluster, subject: .authorities)
    if let diagnostic = try checks.refusal(&facts) ?? checks.oldVersionRefusal(clusterState) {
      return .refused(diagnostic)
    }
    return .change(rotationChange(clusterState, on: cluster.servers[0].host))
  }

  private func rotationChange(_ clusterState: ClusterState, on server: HostName) -> ResourceChange {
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
          "after the rotation, replace them one at a time: drain the node, copy the data of its local"
          + " volumes, and delete the instance, which deletes those volumes",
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
  static let createScript = renderScript(.rotateCACreate)

  func saveSnapshot(on server: HostName) -> [Step] {
    [
      SnapshotList.save(
        StepID(address, "snapshot"), as: "before-certificate-authorities", of: cluster, on: server)
    ]
  }

  func createAuthorities(on server: HostName) -> [Step] {
    let hash = renderScript(
      """
      \(ScriptLibrary.dataDir)
      \(ScriptLibrary.caHash)
      helix_ca_hash <\(Self.directory)/tls/server-ca.crt
      """)
    return [
      step(
        "make", "create a new CA on \(server)", on: server,
        [
          .run(titled: "create the certificate authorities", Self.createScript),
          .learn(JoinPoint.Identity.name, script: hash),
        ])
    ]
  }

  /// Records the old and new CA hashes on every server.
  ///
  /// Later plans can then recognize that servers with either CA belong to the same cluster.
  func recordOldAndNewCAHashes() -> [Step] {
    let record = StdinScript(
      "record the CA",
      script: renderScript(.rotateCARecord),
      input: "\(learned: JoinPoint.Identity.name)\n")
    return cluster.servers.map { member in
      step(
        "note-\(member.nodeName)", "record the old and the new CA on \(member.host)",
        on: member.host, [.feed(record)])
    }
  }

  func storeInDatastore(on server: HostName) -> [Step] {
    // On failure, print the journal entry, because k3s reports the cause only there.
    let script = renderScript(
      """
      # store the new CA
      \(ScriptLibrary.dataDir)
      \(ScriptLibrary.supervisorURL)
      \(K3sPaths.binary) certificate rotate-ca --path=\(Self.directory) ${helix_data_flag:+"$helix_data_flag"} || {
        journalctl -u k3s -n 200 -o cat | grep 'certificate error' | tail -n 1 >&2
        exit 1
      }
      """)
    return [
      step(
        Self.storeStep.name, "store the new CA in the datastore on \(server)", on: server,
        run: script)
    ]
  }
}

/// Saves a snapshot after a CA rotation, and deletes the CA staging directory.
struct NewAuthoritiesSnapshot: Resource {
  let cluster: K3sCluster

  private var snapshotSave: SnapshotSave {
    SnapshotSave(cluster: cluster, name: "new-certificate-authorities")
  }
  var address: ResourceAddress { snapshotSave.address }
  var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) })
  }
  var requiredFacts: [FactQuery] { snapshotSave.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard dependencies.targets(.succeeded).contains(where: { facts.changing($0) != nil }) else {
      return .unchanged(reason: "no server switches to a new CA")
    }
    let outcome = try snapshotSave.compare(&facts)
    guard case .change(var change) = outcome else { return outcome }
    let server = cluster.servers[0].host
    change.steps.append(
      step(
        "tidy", "delete the temporary copy of the CA keys on \(server)", on: server,
        run:
          renderScript(
            "# delete the staged CA\n\(ScriptLibrary.dataDir)\nrm -rf \(AuthorityRotation.directory)"
          ))
    )
    return .change(change)
  }
}
