import ArgumentParser
import HelixApp
import HelixInventory
import HelixManifests
import HelixModel
import HelixRun
import HelixSecrets
import HelixSpec

/// Diagnoses decryption problems on this machine and in the cluster.
struct DoctorCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor",
    abstract: "Diagnose problems with age keys, SOPS rules and encrypted files.",
    discussion: """
      Shows the age identities on this machine, where each was found, and how many files they can \
      decrypt. Also shows the rules in .sops.yaml, and the public keys of the identities that the \
      cluster stores for Flux. Then reports every mismatch and how to fix it. Changes nothing. \
      Exits with 1 if it finds an error.

      Examples:
        helix-infra secrets doctor
        helix-infra secrets doctor --offline secrets/db.sops.yaml
      """)

  @Argument(help: "Files for which to show the matching rule.", completion: .file())
  var files: [String] = []

  @Flag(help: "Do not connect to the cluster.")
  var offline = false

  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup(title: HelpSections.vault) var vault: VaultOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let search = try context.config()
      for path in files { _ = try AtomicFile.readArgument(path) }
      let scan = context.scan(files, config: search.config)
      let (cluster, queryWarnings) = try await queryClusterKeys(context, Progress(console))
      let reading = DoctorInput(
        findings: context.identityFindings, configuredIdentity: context.configuredIdentity,
        config: search.config,
        scan: scan, cluster: cluster)
      console.writeOutput(DoctorText(explainedPaths: files).render(reading))
      let problems =
        search.warnings + (search.config?.unreachableRuleProblems ?? []) + reading.problems()
        + queryWarnings
      console.report(problems)
      guard problems.allSatisfy({ $0.severity != .error }) else { throw Failure(.failed) }
    }
  }

  /// Returns the keys in the cluster's Secret, or a warning if the cluster could not be queried.
  private func queryClusterKeys(
    _ context: SecretsContext, _ progress: Progress
  ) async throws -> (ClusterKeys?, [Diagnostic]) {
    guard !offline, let bootstrap = context.spec?.bootstrap else { return (nil, []) }
    let clusterInventory = try Project.inventory(
      InventorySelection(inventory.path).source, vault: vault.vault())
    let servers = Set(clusterInventory.cluster?.k3s.servers ?? [])
    let fact = ClusterAgeKeys.fact(name: bootstrap.name.value)
    let fingerprints = KeyedFingerprinter(
      // A random key is enough, because the fingerprints are only compared within this run.
      key: SecretValue(randomNonce() + randomNonce()), secrets: context.store(directory: ""))
    let connections = try await HostConnections(
      clusterInventory, only: servers, connection.settings())
    let observation = try await Observer(
      shells: connections.shells, key: fingerprints.key, events: progress
    ).observe(
      Dictionary(uniqueKeysWithValues: servers.map { ($0, [fact.request]) }))
    await progress.finish()
    await connections.close()
    for server in servers.sorted() {
      guard let answer = observation.answer(fact.request.id, on: server),
        let reading = try fact.parse(answer)
      else { continue }
      return (try makeClusterKeys(reading, bootstrap, context, fingerprints), [])
    }
    return (nil, [queryFailedWarning(servers.sorted().compactMap(observation.unreachableReason))])
  }

  private func makeClusterKeys(
    _ reading: ClusterAgeKeys, _ bootstrap: BootstrapSpec, _ context: SecretsContext,
    _ fingerprints: KeyedFingerprinter
  ) throws -> ClusterKeys {
    var known: [String: [String]] = [:]
    for identity in context.identityFindings.flatMap(\.identities) {
      guard let text = identity.keyText else { continue }
      known[fingerprints.fingerprint(ofValue: text.reveal())] = identity.recipients
    }
    var keys = ClusterKeys(
      namespace: bootstrap.namespace.value, name: bootstrap.name.value,
      entries: reading.entries.map { entry in
        ClusterKeys.Entry(
          namespace: entry.namespace, key: entry.key,
          recipients: entry.identities.flatMap { known[$0] ?? [] },
          unknown: entry.identities.count { known[$0] == nil })
      })
    keys.isUnused = reading.hasNoKustomization(using: keys.name, in: keys.namespace)
    return keys
  }

  private func queryFailedWarning(_ errors: [Diagnostic]) -> Diagnostic {
    Diagnostic(
      "the cluster could not be queried",
      reason: errors.first?.summary ?? "no server is reachable",
      remedy: "make sure that a server is running and reachable, or skip this check with --offline",
      severity: .warning)
  }
}
