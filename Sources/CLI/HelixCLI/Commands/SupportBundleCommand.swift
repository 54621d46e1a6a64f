import ArgumentParser
import HelixApp
import HelixModel
import HelixRun
import HelixSpec
import HelixStatus
import HelixSupportBundle

/// Writes an archive with the diagnostic data of the cluster.
struct SupportBundleCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "support-bundle",
    abstract: "Collect status, logs and configuration in one archive, without secrets.",
    discussion: """
      The archive has the status, host facts, k3s configuration and journals, etcd members, \
      Kubernetes events and the last run record. Secrets are redacted; host names and addresses \
      are not. Changes nothing on the hosts, and also works when nodes or the API are down.

      Exits with 0 if the archive was written. Its missing.txt lists what could not be collected.

      Examples:
        helix-infra support-bundle
        helix-infra support-bundle --limit agent-1 --output outage.tar.gz
      """)

  @Option(
    name: [.short, .long, .customLong("out")],
    help: ArgumentHelp(
      "The .tar.gz file to create (default: support-bundle-TIME.tar.gz).", valueName: "file"),
    completion: .file())
  var output: String?

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp(
      "Collect only from nodes that match this Ansible host pattern, and from all servers.",
      valueName: "pattern"), completion: HostCompletion.patterns)
  var limit = "all"

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func validate() throws {
    guard output != "" else { throw ValidationError("--output must not be empty") }
  }

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(
        limit, in: try inventory.read(), checksClusterNodes: true)
      console.report(selection.inventory.warnings)
      guard let cluster = selection.inventory.cluster else {
        throw Diagnostics(StatusCommand.noClusterError(in: selection.inventory.directory))
      }
      let collector = try SupportCollector(
        cluster, selection, pools: Catalogue.all.pools, renderer: SupportBundleText())
      let now = SystemClock().wallTime
      let name =
        "support-bundle-\(UTCTimestamp.compactText(milliseconds: now))"
      let path = output ?? "\(name).tar.gz"
      try TarArchive.checkDestination(path)
      let store = SecretsContext(selection.inventory).store(directory: secrets.secrets)
      var known = KnownSecrets(selection.inventory, in: store)

      var bundle = try await collect(collector, selection.inventory, store, &known, console)
      bundle.addLastRun(of: selection.inventory.cluster?.name.value)
      var archive = TarArchive(time: Int(now / 1000))
      for (file, text) in bundle.redactedFiles(known, SupportBundleText()) {
        archive.add("\(name)/\(file)", text)
      }
      try archive.create(at: path)
      console.writeOutput(bundle.summary(path: path, unreadableSecrets: known.readErrors) + "\n")
    }
  }

  private func collect(
    _ collector: SupportCollector, _ inventory: Inventory, _ store: any SecretStore,
    _ known: inout KnownSecrets, _ console: Console
  ) async throws -> SupportBundle {
    // Pass `reaching: []`, so that a missing login secret marks the host as unreachable instead of failing the command.
    let connections = try await HostConnections(
      inventory.hosts.filter { collector.hosts.contains($0.name) }, connection.settings(),
      reaching: [], contacting: Set(collector.hosts), secrets: store)
    known.add(passwordsOf: connections.shells)
    let progress = Progress(console)
    do {
      let bundle = try await collector.collect { requests, followUp in
        try await connections.read(requests, events: progress, followUp: followUp)
      }
      await progress.finish()
      await connections.close()
      return bundle
    } catch {
      await connections.close()
      throw error
    }
  }
}
