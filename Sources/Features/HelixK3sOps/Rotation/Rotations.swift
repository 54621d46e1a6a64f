package import HelixCluster
import HelixK3s
package import HelixModel
package import HelixPlan

// The phases of each rotation. The `restart` argument lists the resources that update and restart the nodes, with
// servers first.

// MARK: - Token

/// `token rotate`: changes the cluster's token to the current value of its secret.
package struct RotateToken: KeyRotation {
  package let subject = RotationSubject.token
  package var address: ResourceAddress { TokenRotation.address }

  package init() {}

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    let isServerToken = { (resource: any Resource) in (resource as? K3sToken)?.node.role == .server
    }
    let changeToken = [TokenRotation(cluster: cluster)]
    // Write all server token files before any restart, because a server cannot start with the old token.
    let writeServerTokenFiles = restart.filter(isServerToken)
    let restartNodes = restart.filter { !isServerToken($0) }
    let saveSnapshot = [NewTokenSnapshot(cluster: cluster)]
    let phases: [[any Resource]] = [changeToken, writeServerTokenFiles, restartNodes, saveSnapshot]
    return phases.flatMap(\.self)
  }
}

extension TokenRotation {
  /// The steps of the phase `changeToken`, in order.
  func steps(to token: TemplateText, on server: HostName) -> [Step] {
    inOrder([
      saveBothTokens(token),
      changeTokenInEtcd(to: token, on: server),
    ])
  }
}

// MARK: - Encryption key

/// `secrets-encrypt rotate-keys`: advances the rotation of the encryption key by one stage.
///
/// The command repeats the phases for each stage: prepare, rotate and reencrypt.
package struct RotateSecretsKey: KeyRotation {
  package let subject = RotationSubject.secretsKey
  package var address: ResourceAddress { SecretsKeyRotation.address }
  /// Whether to start a rotation if none is in progress.
  let isNew: Bool

  package init(isNew: Bool) { self.isNew = isNew }

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    let advanceStage = SecretsKeyRotation(cluster: cluster, isNew: isNew)
    let waitUntilKeysMatch = SecretsKeysMatch(cluster: cluster)
    return [advanceStage] + restart + [waitUntilKeysMatch]
  }

  package func requiredFacts(of node: K3sNode) -> [FactQuery] {
    SecretsKeyStage.requiredFacts(node.cluster)
  }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? {
    try SecretsKeyStage.read(node.cluster, &facts).needsRestart(node.host, isNew: isNew)
      ? "the Secrets encryption key is being rotated" : nil
  }

  /// Returns the operation of the next round.
  ///
  /// If the last round only repaired servers, the rotation has not started yet, so `isNew` is preserved.
  package func next(after plan: Plan) -> RotateSecretsKey {
    let commands = SecretsKeyRotation.Command.allCases.map { StepID(address, $0.rawValue) }
    let isRepair = plan.changes.contains {
      $0.address == address && !$0.steps.isEmpty && Set($0.steps).isDisjoint(with: commands)
    }
    return isRepair ? self : RotateSecretsKey(isNew: false)
  }
}

extension SecretsKeyRotation {
  /// The steps of the phase `advanceStage`, in order.
  ///
  /// If `command` is nil, the steps only repair servers that cannot start.
  func steps(_ command: Command?, _ stage: SecretsKeyStage, on server: HostName) -> [Step] {
    inOrder([
      repairServers(stage.serversFailingToStart)
        + (command == .prepare ? saveSnapshot(on: server) : []),
      runStage(command, stage, on: server),
    ])
  }
}

// MARK: - Certificates

/// `certificate rotate`: renews the certificates of all nodes.
package struct RotateCertificates: KeyRotation {
  package let subject = RotationSubject.certificates
  package var address: ResourceAddress { CertificateRotation.address }

  package init() {}

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    let saveSnapshot = CertificateRotation(cluster: cluster)
    // Each node renews its certificates as part of its restart.
    return [saveSnapshot] + restart
  }

  package func requiredFacts(of node: K3sNode) -> [FactQuery] {
    [FactQuery(CertificateRotation.recentlyRotatedFact, on: node.host)]
  }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? {
    try facts.read(CertificateRotation.recentlyRotatedFact, on: node.host)
      ? nil : "certificates are being rotated"
  }
}

// MARK: - Certificate authorities

/// `certificate rotate-ca`: replaces the certificate authorities.
package struct RotateAuthorities: KeyRotation {
  package let subject = RotationSubject.authorities
  package var address: ResourceAddress { AuthorityRotation.address }

  package init() {}

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    let replaceAuthorities = AuthorityRotation(cluster: cluster)
    let saveSnapshotAndCleanUp = NewAuthoritiesSnapshot(cluster: cluster)
    return [replaceAuthorities] + restart + [saveSnapshotAndCleanUp]
  }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? {
    try createsAuthorities(of: node.cluster, &facts) ? "the CA is being rotated" : nil
  }

  package func createsAuthorities(
    of cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    try AuthorityRotation.startsNewRotation(cluster, &facts)
  }
}

extension AuthorityRotation {
  /// The steps of the phase `replaceAuthorities`, in order.
  func steps(on server: HostName) -> [Step] {
    inOrder([
      saveSnapshot(on: server),
      createAuthorities(on: server),
      recordOldAndNewCAHashes(),
      storeInDatastore(on: server),
    ])
  }
}
