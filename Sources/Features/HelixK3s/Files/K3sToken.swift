package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// The k3s token file of a node.
///
/// The server that initializes the cluster gets the short token format. Joining nodes also get the CA hash.
package struct K3sToken: CorrectableResource {
  package static let kind = "k3s-token"
  package let node: K3sNode

  package init(node: K3sNode) {
    self.node = node
  }

  package var dependencies: [Dependency] {
    let rotation = isRotatingToken ? node.operation.rotation : nil
    return dependencies(on: rotation.map { [$0.address] } ?? node.prerequisites)
  }
  package var ownFacts: [FactQuery] { [FactQuery(TokenFile.fact, on: node.host)] }
  private var isRotatingToken: Bool { node.operation.rotates(.token) }

  /// The secret for `agent-token`, or nil if it is not set or this node is a server.
  ///
  /// An agent authenticates as the user `node`. If `agent-token` is set, it is the only valid password for that user
  /// (k3s pkg/agent/run.go; pkg/daemons/control/deps/deps.go, `getNodePass`).
  private var agentToken: SecretName? { node.role == .agent ? node.cluster.agentToken : nil }

  /// A user and password in a token.
  private struct Credentials {
    let user: String
    let secret: SecretName
    let fingerprint: String?
  }

  package func outcome(
    _ corrections: Corrections, _ facts: inout FactReader
  ) throws(Diagnostic) -> PartOutcome {
    let server = try credentials("server", node.cluster.token, &facts)
    var nodeCredentials = server
    if let agentToken { nodeCredentials = try credentials("node", agentToken, &facts) }
    let installed = try facts.read(TokenFile.fact, on: node.host)
    let isNewCA =
      try node.operation.rotation?.createsAuthorities(of: node.cluster, &facts) ?? false
    // An agent that joined with the server token may keep it while corrections are postponed, because the agent
    // authenticates with its client certificate.
    let keepsPassword =
      corrections == .postponed && agentToken != nil && installed?.isAgentToken == false
    let isUnused = try usesOtherTokenSource(&facts) && corrections == .postponed
    return try node.compareInCluster(&facts) {
      [nodeCredentials] (facts, context) throws(Diagnostic) in
      if !self.isRotatingToken,
        let other = context.clusterState.server(withTokenOtherThan: server.fingerprint)
      {
        return PartOutcome(.refused(self.tokenMismatchError(other)))
      }
      if !self.isRotatingToken, context.state.isTokenVerified, self.node.role == .server,
        let installed, installed.passwordFingerprint != server.fingerprint
      {
        return PartOutcome(.refused(self.unfinishedRotationError))
      }
      if context.clusterState.isNew, let error = self.formatError(facts.fingerprints) {
        return PartOutcome(.refused(error))
      }
      if let obstacle = self.agentTokenRefusal(with: nodeCredentials, context) {
        return PartOutcome(.refused(obstacle))
      }
      guard !isUnused else {
        return PartOutcome(.unchanged(reason: "the token file will be written at the next restart"))
      }
      let content = self.tokenFileContent(nodeCredentials, context, isNewCA: isNewCA)
      let fields =
        installed.map {
          self.fieldChanges($0, keepsPassword ? nil : nodeCredentials, context, isNewCA: isNewCA)
        }
        ?? [FieldChange("token", after: content.displayText.trimmingWhitespace)]
      guard !fields.isEmpty else {
        let reason =
          keepsPassword
          ? "the agent token will be written at the next restart" : "token is up to date"
        return PartOutcome(.unchanged(reason: reason))
      }
      let file = StartupFile.text(FileWrite(path: K3sPaths.token, content: content, mode: "0600"))
      return self.writeOutcome(file, fields, context, isNew: installed == nil)
    }
  }

  /// Returns an error if a new cluster has a token that k3s does not take as a password.
  ///
  /// k3s parses both formats as tokens of an existing cluster (pkg/clientaccess/token.go, `parseToken`).
  private func formatError(_ fingerprints: any Fingerprinter) -> Diagnostic? {
    guard !node.operation.startsFromSnapshot else { return nil }
    let invalid: SecretName? = [node.cluster.token, node.cluster.agentToken].compactMap(\.self)
      .first { name in
        fingerprints.secret(name.coded(.trimmed)) { (text: String) -> Bool in
          text.hasPrefix("K10")
            || text.utf8.count == 23 && text.wholeMatch(of: #/[a-z0-9]{6}\.[a-z0-9]{16}/#) != nil
        }
      }
    return invalid.map { name in
      Diagnostic(
        "the secret \"\(name.rawValue)\" cannot be the token of a new cluster",
        reason:
          "it starts with K10, or has the format of k3s token generate; such tokens only join an existing cluster",
        remedy: "replace it with a plain password, such as the output of openssl rand -hex 32")
    }
  }

  /// Returns whether an adopted node reads its token from a source other than the managed token file.
  private func usesOtherTokenSource(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    guard try facts.read(InstalledUnit.fact(node.role), on: node.host).isAdopted else {
      return false
    }
    return try EffectiveSettings.read(node, &facts)?.usesTokenFile == false
  }

  private func credentials(
    _ user: String, _ name: SecretName, _ facts: inout FactReader
  ) throws(Diagnostic) -> Credentials {
    do throws(Diagnostic) {
      return try facts.sharedView(Credentials.self, variant: [user, name.rawValue]) {
        (facts) throws(Diagnostic) in
        let secret = try facts.fingerprints.trimmed(name)
        let fingerprint = try facts.fingerprints.fingerprint(of: "\(secret: secret)")
        return Credentials(user: user, secret: secret, fingerprint: fingerprint)
      }
    } catch {
      guard facts.fingerprints.isMissing(name) else { throw error }
      let clusterState = try ClusterState.read(node, &facts)
      guard clusterState.isNew, node.operation.rotation == nil,
        !node.operation.startsFromSnapshot
      else {
        throw missingSecretError(error, user: user, clusterState.serversWithData.first)
      }
      let path: String = shellQuoted("secrets/\(name.rawValue)")
      let generate: String = "(umask 077; mkdir -p secrets; openssl rand -hex 32 > \(path))"
      var new = error
      new.remedy =
        "to restore a snapshot, use the token of the cluster that saved it; for a new cluster,"
        + " generate it: \(.shell(generate)); or with SOPS: \(.generate(name.rawValue))"
      throw new
    }
  }

  /// Returns the changed fields of the token file; the password is not compared if `wanted` is nil.
  private func fieldChanges(
    _ installed: TokenFile, _ wanted: Credentials?, _ context: NodeContext, isNewCA: Bool
  ) -> [FieldChange] {
    var fields: [FieldChange] = []
    if let wanted, installed.passwordFingerprint != wanted.fingerprint {
      fields.append(
        FieldChange(
          "token", before: "‹another value›",
          after: "‹secret \(wanted.secret.withoutCodings.rawValue)›"))
    }
    let wantedHash = isNewCA ? "known after apply" : caHash(context)
    if !acceptsCAHash(installed.caHash, context) || isNewCA && installed.caHash != nil {
      fields.append(
        FieldChange(
          "cluster", before: installed.caHash.map(abbreviatedHash), after: wantedHash,
          note: "the token's CA hash is \(wantedHash == nil ? "removed" : "updated")"))
    }
    if installed.mode != "600 root" {
      fields.append(FieldChange("mode", before: installed.mode, after: "600 root"))
    }
    return fields
  }

  /// Returns whether the token's CA hash is acceptable.
  ///
  /// A node that has already joined has the CA certificate, so its token may omit the hash.
  private func acceptsCAHash(_ caHash: String?, _ context: NodeContext) -> Bool {
    switch context.membership {
    case .initialise: caHash == nil
    case .member: caHash == nil || caHash == context.clusterState.ca
    case .join(let point): caHash.map { point.identity == .known($0) } ?? false
    }
  }

  private func caHash(_ context: NodeContext) -> String? {
    switch context.membership {
    case .initialise: nil
    case .member: context.clusterState.ca.map(abbreviatedHash)
    case .join(let point):
      switch point.identity {
      case .known(let hash): abbreviatedHash(hash)
      case .learned: "known after apply"
      }
    }
  }

  private func tokenFileContent(
    _ credentials: Credentials, _ context: NodeContext, isNewCA: Bool
  ) -> TemplateText {
    let (user, secret) = ("::\(credentials.user):", credentials.secret)
    switch isNewCA ? JoinPoint.Identity.learned : context.membership.joinPoint?.identity {
    case .learned: return "K10\(learned: JoinPoint.Identity.name)\(user)\(secret: secret)\n"
    case .known(let hash): return "K10\(hash)\(user)\(secret: secret)\n"
    case nil:
      guard let ca = context.clusterState.ca else { return "\(secret: secret)\n" }
      return "K10\(ca)\(user)\(secret: secret)\n"
    }
  }

  private func writeOutcome(
    _ file: StartupFile, _ fields: [FieldChange], _ context: NodeContext, isNew: Bool
  ) -> PartOutcome {
    let point = context.membership.joinPoint
    let after = point?.identity == .learned ? point.map { [ClusterState.service($0.server)] } : nil
    let isSame = fields.allSatisfy { $0.name == "mode" }
    func change(_ placement: StartupFile.Placement) -> ResourceChange {
      let instruction = isSame ? restrictToRoot(K3sPaths.token) : file.instruction(placement)
      return ResourceChange(
        isNew ? .create : .update, fields: fields,
        reason: isNew ? "token file does not exist" : "token file differs",
        dependencies: Dependency.on(after ?? []), needsRestart: !isSame,
        steps: [step("write", "write the token on \(node.host)", on: node.host, [instruction])])
    }
    guard isRotatingToken, node.role == .server else {
      return isSame
        ? PartOutcome(.change(change(.inPlace))) : replace([file], context, change: change)
    }
    // Write the token immediately instead of staging it. After a crash, a server could not start with the old token.
    var immediate = change(.inPlace)
    immediate.dependencies += Dependency.on([ClusterState.service(node.host)], .planned)
    return PartOutcome(.change(immediate))
  }
}

// MARK: - Token mismatches

extension K3sToken {
  /// Returns the error for a missing token secret when the cluster already exists.
  ///
  /// The user must copy the existing token, because a newly generated token would not match.
  private func missingSecretError(
    _ diagnostic: Diagnostic, user: String, _ holder: K3sCluster.Member?
  )
    -> Diagnostic
  {
    let exists =
      holder == nil
      ? "a newly generated value would not work with an existing cluster \(node.cluster.name) or its snapshots"
      : "cluster \(node.cluster.name) already has a token"
    let server = holder?.host.rawValue ?? "a server, or restore the secret from your backup"
    return Diagnostic(
      diagnostic.summary,
      reason: [diagnostic.reason, exists].compactMap(\.self).joined(separator: "; "),
      remedy: "\(copyTokenRemedy(user: user)) on \(server)", at: holder?.place)
  }

  private func copyTokenRemedy(user: String) -> Remedy {
    let server = node.cluster.servers.first?.host ?? node.host
    let data = node.cluster.dataDirectory(of: server, .server)
    let file = user == "server" ? data.serverToken : data.agentToken
    return "set the secret to the text after \"::\(user):\" in \(file)"
  }

  /// Returns an error if the servers would reject the token of a new agent.
  private func agentTokenRefusal(with nodeCredentials: Credentials, _ context: NodeContext)
    -> Diagnostic?
  {
    guard node.role == .agent, !context.membership.isMember else { return nil }
    if let agentToken {
      guard nodeCredentials.secret != agentToken else { return nil }
      return Diagnostic(
        "the secret \"\(agentToken.rawValue)\" begins or ends with whitespace",
        reason: "servers keep the whitespace of agent-token, but agents trim their token file",
        remedy: "remove the whitespace from the secret; if servers already run with it, "
          + K3sFlag.ChangeProcedure.tokenRotation.remedy, at: node.location)
    }
    let holder = context.clusterState.serversWithData.first { server in
      let state = context.clusterState.states[server.host]
      return state?.agentPasswordFingerprint != nil
        && state?.agentPasswordFingerprint != state?.tokenPasswordFingerprint
    }
    return holder.map { holder in
      Diagnostic(
        "\(holder.host) requires an agent token that is not set in cluster.yaml",
        reason: "new agents cannot join with the cluster's token",
        remedy: "add agent-token: { secret: agent-token } to k3s.server-config, and "
          + copyTokenRemedy(user: "node"), at: holder.place)
    }
  }

  /// The error that tells the user to resume an unfinished token rotation.
  ///
  /// Only `token rotate` writes all token files before restarting any node.
  private var unfinishedRotationError: Diagnostic {
    Diagnostic(
      "the token of \(node.cluster.name) was rotated, but \(node.host) still has the old token",
      reason: "k3s fails to start with the old token",
      remedy: "resume the rotation: \(.rotateToken)",
      at: node.place)
  }

  private func tokenMismatchError(_ holder: K3sCluster.Member) -> Diagnostic {
    Diagnostic(
      "the token of cluster \(node.cluster.name) does not match the secret \"\(node.cluster.token.rawValue)\"",
      reason:
        "\(holder.host) has a different token; the token encrypts the cluster's keys, so"
        + " replacing only the token file would lock servers out",
      remedy: copyTokenRemedy(user: "server")
        + "; or rotate the cluster to the new token: \(.rotateToken)",
      at: holder.place)
  }
}

extension ClusterState {
  /// Returns an initialized server whose token does not match the given fingerprint.
  ///
  /// If any tokens were verified against etcd, only those tokens are compared. A server's token file can be stale until
  /// the server restarts.
  package func server(withTokenOtherThan password: String?) -> K3sCluster.Member? {
    guard let password else { return nil }
    let candidates = serversWithData.filter { states[$0.host]?.tokenPasswordFingerprint != nil }
    let verified = candidates.filter { states[$0.host]?.isTokenVerified == true }
    return (verified.isEmpty ? candidates : verified).first {
      states[$0.host]?.tokenPasswordFingerprint != password
    }
  }
}

extension Fingerprinter {
  /// Returns a secret name that resolves to the value without surrounding whitespace.
  ///
  /// k3s trims token files in the same way (pkg/util/file.go, `ReadFile`). If there is nothing to trim, `name` is
  /// returned unchanged.
  package func trimmed(_ name: SecretName) throws(Diagnostic) -> SecretName {
    let trimmed = name.coded(.trimmed)
    let whole = try fingerprint(of: "\(secret: name)")
    return try fingerprint(of: "\(secret: trimmed)") == whole ? name : trimmed
  }
}
