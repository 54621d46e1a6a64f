package import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The admin kubeconfig on the machine that runs helix-infra.
///
/// Every server has its own admin certificate, so the local file is up to date if it matches the kubeconfig of any
/// running server. In a merged file, only the address, CA, certificate and key are compared.
package struct ClusterKubeconfig: Resource {
  let cluster: K3sCluster
  let spec: KubeconfigSpec
  let operation: K3sOperation
  /// Whether the user ran the `kubeconfig` command, which fetches the file even if it is up to date.
  let isRequested: Bool
  /// Whether a requested file avoids an endpoint that does not respond, even if all servers are running.
  var avoidsDownEndpoint = false

  package init(
    cluster: K3sCluster, spec: KubeconfigSpec, operation: K3sOperation,
    isRequested: Bool = false
  ) {
    self.cluster = cluster
    self.operation = operation
    self.spec = spec
    self.isRequested = isRequested
  }

  package var address: ResourceAddress { .kubeconfig }
  package var location: SourceLocation? { spec.path.location }

  package var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) }, .selected)
  }

  private var rewrite: KubeconfigRewrite? {
    (cluster.endpointURL ?? cluster.servers.first.map(cluster.url)).map {
      KubeconfigRewrite(server: $0, name: cluster.name)
    }
  }

  /// The form in which version 0.3 wrote the file if the first server's address is an SSH alias.
  ///
  /// Such a file is kept while the certificate lacks the server's address, because the alias may resolve.
  private var aliasRewrite: KubeconfigRewrite? {
    guard cluster.endpoint == nil, let alias = cluster.servers.first?.sshAddress else { return nil }
    return KubeconfigRewrite(server: cluster.url(at: alias), name: cluster.name)
  }

  private var aliasCheck: CertificateNameCheck? {
    guard aliasRewrite != nil, let server = cluster.servers.first else { return nil }
    return CertificateNameCheck(cluster.node(server, .server, at: spec.path.location, for: .apply))
  }

  private func serverFact(_ rewrite: KubeconfigRewrite) -> Fact<KubeconfigContent?> {
    rewrite.server == aliasRewrite?.server
      ? KubeconfigContent.serverFact(rewrite, id: "k3s-kubeconfig-alias")
      : KubeconfigContent.serverFact(rewrite)
  }

  private var localFact: Fact<KubeconfigContent?> {
    KubeconfigContent.localFact(at: spec.path.value, name: cluster.name)
  }

  package var requiredFacts: [FactQuery] {
    let served: [FactQuery] = [rewrite, aliasRewrite].compactMap(\.self).flatMap { rewrite in
      cluster.servers.map { FactQuery(serverFact(rewrite), on: $0.host) }
    }
    return cluster.facts.clusterState + served + [FactQuery(localFact, on: .controller)]
      + [aliasCheck?.query].compactMap(\.self)
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let local = try facts.read(localFact, on: .controller)
    if isRequested { try requireInstalled(clusterState) }
    guard let rewrite, let source = sourceServer(clusterState) else {
      return .deferred(
        Diagnostic("no server of \(cluster.name) has a kubeconfig yet", at: spec.path.location)
      )
    }
    if let local, wouldOverwriteOthers(in: local) { return .refused(otherClustersError) }
    let isRenewed = try renewsAdminCertificate(source, &facts)
    let missingName: Diagnostic? =
      source == cluster.servers.first?.host ? try aliasCheck?.warning(&facts) : nil
    let hasAlias: Bool = missingName != nil && aliasRewrite?.server == local?.entryServer
    let installed: KubeconfigRewrite = (hasAlias ? aliasRewrite : nil) ?? rewrite
    if !isRequested, !isRenewed, let local, try isCurrent(local, installed, clusterState, &facts) {
      return .unchanged(reason: "\(spec.path.value) already points to cluster \(cluster.name)")
    }
    if !isRequested, !isRenewed, clusterState.isStopped, local?.mode == "600" {
      return .unchanged(reason: "not compared, because no server is running")
    }
    var change = makeChange(
      local, isRequested ? avoidingStoppedServers(rewrite, clusterState) : rewrite, source,
      isRenewed ? "the certificates are being rotated" : nil)
    if isRequested, let missingName { change.warnings.append(missingName) }
    if let local, try replacesAnotherCluster(local, rewrite, source, &facts) {
      addBackup(
        to: &change, of: local, because: "they have neither the CA nor the address of this cluster")
    }
    return .change(change)
  }

  /// Reports how to use a new file, or the file of a new cluster.
  package func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic)
    -> Goal?
  {
    let isNewCluster: Bool = try ClusterState.read(cluster, for: .apply, &facts).isNew
    guard case .apply = operation, case .change(let change) = outcome,
      change.action == .create || isNewCluster
    else {
      return nil
    }
    let path = spec.path.value
    // A quoted `~` would not be expanded.
    let file =
      path.hasPrefix("~/") ? "~/" + shellQuoted(String(path.dropFirst(2))) : shellQuoted(path)
    let command = "kubectl --kubeconfig \(file) --context \(shellQuoted(cluster.name)) get nodes"
    return Goal(
      reached: "The kubeconfig is \(path), with the context \(cluster.name).",
      next: "To use the cluster, run \(.shell(command))", incomplete: nil)
  }

  /// Returns the change that fetches the file from a server that has restored a snapshot, whose CAs are not known yet.
  ///
  /// The file has that server's address if the endpoint leads there only after the next apply.
  package func changeAfterRestore(on server: K3sCluster.Member, _ facts: inout FactReader)
    throws(Diagnostic) -> ResourceChange
  {
    let source = server.host
    let local = try facts.read(localFact, on: .controller)
    if let local, wouldOverwriteOthers(in: local) { throw otherClustersError }
    guard let rewrite else { throw Diagnostic("cluster \(cluster.name) has no server") }
    let isAnotherServer = cluster.servers.contains {
      $0 != server && cluster.url($0) == rewrite.server
    }
    let isEndpointServing = try ClusterState.read(cluster, for: .apply, &facts).isEndpointServing
    // A load balancer is kept, because this machine may have no other route to the server.
    let usesEndpoint = !isAnotherServer && (!cluster.usesVirtualIP || isEndpointServing)
    let direct = KubeconfigRewrite(server: cluster.url(server), name: rewrite.name)
    var change = makeChange(
      local, usesEndpoint ? rewrite : direct, source, "the snapshot may have other CAs")
    change.fields[0].before = local.map { _ in "current" }
    if let local, try replacesAnotherCluster(local, rewrite, source, &facts) {
      addBackup(
        to: &change, of: local, because: "they have another address, and may have another CA")
      change.reason = "\(spec.path.value) has another address for \(cluster.name)"
      change.fields[0].before = local.entryServer ?? "current"
    }
    return change
  }

  /// Returns whether the run replaces an admin certificate, by a rotation or by starting k3s shortly before the expiry.
  ///
  /// k3s renews it within 120 days of the expiry, and older versions within 90 (k3s pkg/daemons/config,
  /// `CertificateRenewDays`).
  private func renewsAdminCertificate(_ source: HostName, _ facts: inout FactReader)
    throws(Diagnostic) -> Bool
  {
    if [.certificates, .authorities].contains(operation.rotation?.subject) {
      return facts.changing(ClusterState.service(source)) != nil
    }
    for server in cluster.servers
    where facts.changing(ClusterState.service(server.host)) is K3sService {
      let certificates = try facts.read(CertificateExpiries.sampleFact, on: server.host)
      guard let first = certificates.earliest, let now = certificates.now else { continue }
      if first.expiresAt - now < 120 * 86_400 { return true }
    }
    return false
  }

  private func wouldOverwriteOthers(in local: KubeconfigContent) -> Bool {
    !spec.merge && (local.clusterCount > 1 || !local.hasEntryForCluster)
  }

  /// Returns the server to fetch the kubeconfig from, depending on the cluster's status.
  private func sourceServer(_ clusterState: ClusterState) -> HostName? {
    switch clusterState.status {
    case .running: clusterState.runningServers.first?.host
    case .stopped: clusterState.serversWithData.first?.host
    case .new: cluster.servers.first?.host
    case .undetermined, .inconsistent: nil
    }
  }

  private func requireInstalled(_ clusterState: ClusterState) throws(Diagnostic) {
    switch clusterState.status {
    case .running, .stopped: return
    case .inconsistent(let diagnostic): throw diagnostic
    case .undetermined(let diagnostic):
      throw clusterState.unreachableServers.min { $0.key < $1.key }?.value ?? diagnostic
    case .new:
      throw Diagnostic(
        "cluster \(cluster.name) has no kubeconfig yet", reason: "k3s has not run on any server",
        remedy: "create the cluster: \(.apply)")
    }
  }

  /// Points the kubeconfig at a running server if some server is down and no endpoint responds.
  private func avoidingStoppedServers(
    _ rewrite: KubeconfigRewrite, _ clusterState: ClusterState
  ) -> KubeconfigRewrite {
    let running = clusterState.runningServers
    guard let server = running.first, avoidsDownEndpoint || running.count < cluster.servers.count,
      !clusterState.isEndpointServing
    else { return rewrite }
    return KubeconfigRewrite(server: cluster.url(server), name: rewrite.name)
  }

  private func isCurrent(
    _ local: KubeconfigContent, _ rewrite: KubeconfigRewrite, _ clusterState: ClusterState,
    _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    // A copy under another name has the same values, but hooks select the cluster by its name.
    guard local.mode == "600", local.hasEntryForCluster,
      local.clusterCount == 1 || (local.entryServer ?? rewrite.server) == rewrite.server
    else { return false }
    for server in clusterState.runningServers {
      let served = try facts.read(serverFact(rewrite), on: server.host)
      guard let served, !served.valueFingerprints.isEmpty else { continue }
      if shouldMerge(into: local)
        ? served.valueFingerprints.isSubset(of: local.valueFingerprints)
        : served.valueFingerprints == local.valueFingerprints
      {
        return true
      }
    }
    return false
  }

  /// Returns whether to merge into the local file instead of overwriting it.
  ///
  /// Even without `kubeconfig.merge`, a file with a user-set namespace is merged to preserve that namespace.
  private func shouldMerge(into local: KubeconfigContent?) -> Bool {
    spec.merge || local?.hasNamespace == true
  }

  /// Returns whether the local file has entries for a different cluster with the same name.
  ///
  /// Both the address and the CA must differ, because a rebuild keeps the address and a failover keeps the CA.
  private func replacesAnotherCluster(
    _ local: KubeconfigContent, _ rewrite: KubeconfigRewrite, _ source: HostName,
    _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    guard local.hasEntryForCluster, local.entryServer != rewrite.server else { return false }
    guard let ca = local.entryCA else { return true }
    return try facts.read(KubeconfigContent.serverFact(rewrite), on: source)?.valueFingerprints
      .contains(ca)
      != true
  }

  private func addBackup(
    to change: inout ResourceChange, of local: KubeconfigContent, because reason: String
  ) {
    let path = spec.path.value
    let backup = step(
      "backup", "back up \(path)", on: .controller,
      [
        .run(
          script: """
            # back up \(path)
            \(KubeconfigContent.resolvePathScript(path))
            helix_copy=$helix_path.backup-$(date -u +%Y%m%dT%H%M%SZ)
            (umask 077; set -C; cat <"$helix_path" >"$helix_copy")
            printf '\(Command.notePrefix)copied to %s\\n' "$helix_copy"
            """)
      ])
    for index in change.steps.indices { change.steps[index].after.append(backup.id) }
    change.steps.insert(backup, at: 0)
    change.reason = "\(path) has another cluster named \(cluster.name)"
    change.fields[0].before = "another cluster" + (local.entryServer.map { " at \($0)" } ?? "")
    change.warnings.append(
      Diagnostic(
        "the entries named \"\(cluster.name)\" in \(path) will be replaced",
        reason: "\(reason); the file is first copied to \(path).backup-TIME",
        remedy: "to keep using them, rename that cluster, user and context in the file, or choose"
          + " another kubeconfig path",
        at: spec.path.location, severity: .warning))
  }

  private func makeChange(
    _ local: KubeconfigContent?, _ rewrite: KubeconfigRewrite, _ source: HostName, _ reason: String?
  ) -> ResourceChange {
    let fetch = Fetch(
      script: rewrite.script, localPath: spec.path.value,
      disposal: shouldMerge(into: local) ? .merge : .replace)
    let waits = cluster.managedHosts.contains(source) ? [ClusterState.service(source)] : []
    return ResourceChange(
      local == nil ? .create : .update,
      fields: [
        FieldChange(
          spec.path.value, before: local.map { _ in "different certificate, address or file mode" },
          after: "\(cluster.name) at \(rewrite.server)")
      ],
      reason: reason
        ?? (local == nil
          ? "\(spec.path.value) does not exist" : "\(spec.path.value) is out of date"),
      dependencies: Dependency.on(waits),
      steps: [step("fetch", "fetch the kubeconfig from \(source)", on: source, [.fetch(fetch)])])
  }

  private var otherClustersError: Diagnostic {
    Diagnostic(
      "\(spec.path.value) contains other clusters",
      reason: "the file would be overwritten with one that contains only \(cluster.name)",
      remedy: "set kubeconfig.merge to true in cluster.yaml, or change kubeconfig.path",
      at: spec.path.location)
  }
}

extension ResourceAddress {
  /// The address of the local kubeconfig.
  package static let kubeconfig: ResourceAddress = ResourceAddress(.cluster, kind: "kubeconfig")
}
