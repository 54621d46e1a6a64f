package import HelixK3s
package import HelixModel
package import HelixPlan

/// `token rotate`: gives the cluster the current value of its token secret.
package struct RotateToken: KeyRotation {
  package let subject = RotationSubject.token
  package var address: ResourceAddress { TokenRotation.address }

  package init() {}

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    let isServerToken = { (resource: any Resource) in (resource as? K3sToken)?.node.role == .server
    }
    let phases: [[any Resource]] = [
      [TokenRotation(cluster: cluster)],
      restart.filter(isServerToken),
      restart.filter { !isServerToken($0) },
      [NewTokenSnapshot(cluster: cluster)],
    ]
    return phases.flatMap(\.self)
  }
}

/// `secrets-encrypt rotate-keys`: advances the rotation of the encryption key by one stage.
package struct RotateSecretsKey: KeyRotation {
  package let subject = RotationSubject.secretsKey
  package var address: ResourceAddress { SecretsKeyRotation.address }
  /// Whether it starts a rotation if none is in progress.
  let isNew: Bool

  package init(isNew: Bool) { self.isNew = isNew }

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    [SecretsKeyRotation(cluster: cluster, isNew: isNew)] + restart
      + [SecretsKeysMatch(cluster: cluster)]
  }

  package func requiredFacts(of node: K3sNode) -> [FactQuery] {
    SecretsKeyStage.requiredFacts(node.cluster)
  }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? {
    try SecretsKeyStage.read(node.cluster, &facts).restarts(node.host, isNew: isNew)
      ? "the key of Secrets changes" : nil
  }

  /// Returns the operation of the next round. A round that only repaired servers started nothing.
  package func next(after plan: Plan) -> RotateSecretsKey {
    let commands = SecretsKeyRotation.Command.allCases.map { StepID(address, $0.rawValue) }
    let isRepair = plan.changes.contains {
      $0.address == address && !$0.steps.isEmpty && Set($0.steps).isDisjoint(with: commands)
    }
    return isRepair ? self : RotateSecretsKey(isNew: false)
  }
}

/// `certificate rotate`: renews the certificates of all nodes.
package struct RotateCertificates: KeyRotation {
  package let subject = RotationSubject.certificates
  package var address: ResourceAddress { CertificateRotation.address }

  package init() {}

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    [CertificateRotation(cluster: cluster)] + restart
  }

  package func requiredFacts(of node: K3sNode) -> [FactQuery] {
    [FactQuery(CertificateRotation.isDone, on: node.host)]
  }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? {
    try facts.read(CertificateRotation.isDone, on: node.host)
      ? nil : "its certificates are made anew"
  }
}

/// `certificate rotate-ca`: replaces the certificate authorities.
package struct RotateAuthorities: KeyRotation {
  package let subject = RotationSubject.authorities
  package var address: ResourceAddress { AuthorityRotation.address }

  package init() {}

  package func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource] {
    [AuthorityRotation(cluster: cluster)] + restart + [NewAuthoritiesSnapshot(cluster: cluster)]
  }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? {
    try createsAuthorities(of: node.cluster, &facts) ? "the certificate authorities change" : nil
  }

  package func createsAuthorities(
    of cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    try AuthorityRotation.begins(cluster, &facts)
  }
}
