import ArgumentParser
import HelixApp
import HelixLinodeAPI
import HelixLinode
import HelixModel

/// The subcommands for Linode node pools.
struct PoolCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "pool", abstract: "List, check and scale Linode node pools (experimental).",
    discussion: """
      Node pools are defined in linode.yaml; see docs/guides/linode.md. They are experimental: \
      they have run only against a mock of the Linode API.

      Examples:
        helix-infra pool list
        helix-infra pool check burst
        helix-infra pool scale burst 3
      """,
    subcommands: [PoolListCommand.self, PoolCheckCommand.self, PoolScaleCommand.self])
}

/// Shows the machines of all pools.
struct PoolListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List node pools with their Linodes and cost.",
    discussion: """
      Queries the Linode API and the servers, and changes nothing.

      Examples:
        helix-infra pool list
        helix-infra pool list --json
      """)

  @Flag(help: "Print the node pools as JSON; see `helix-infra schema pools`.")
  var json = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      guard let cluster = inventory.cluster, let spec = inventory.linode else {
        throw Diagnostics(
          Diagnostic(
            "no node pools are defined",
            reason: "the inventory has no \(inventory.cluster == nil ? "cluster" : "linode").yaml",
            remedy: "create the file; see docs/guides/linode.md"))
      }
      let query = try PoolQuery(cluster, spec, inventory: inventory)
      let store = SecretsContext(inventory).store(directory: secrets.secrets)
      let requests = query.requestsToServers
      let connections = try await HostConnections(
        inventory.hosts.filter { requests[$0.name] != nil }, connection.settings(), secrets: store)
      async let linode = LinodeClient(spec, secrets: store).observe(query.requestsToLinode)
      var observation = try await connections.observe(requests, Progress(console))
      observation.hosts[.linode] = try await linode
      let report = try query.report(observation)
      if json {
        console.writeOutput(try PoolsDocument(report).jsonDocument(console.commands))
      } else {
        console.writeOutput(PoolsText.render(report))
      }
    }
  }
}

/// Tests a pool with one temporary machine.
struct PoolCheckCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "check", abstract: "Test a node pool with one temporary Linode.",
    discussion: """
      Shows the price and asks for approval. Creates one Linode, waits until it joins, tests \
      cluster DNS and pod traffic to every node, and deletes the Linode. The Linode is not a \
      member of the pool, and gets none of your pods.

      A pool stops creating Linodes after three of them in a row fail to join. If the temporary \
      Linode joins, the pool resumes.

      Examples:
        helix-infra pool check burst
        helix-infra pool check burst --keep
      """)

  @Argument(help: "Name of the node pool in linode.yaml.")
  var name: String

  @Flag(help: "Keep the Linode, which is billed until you run the command with --clean-up.")
  var keep = false

  @Flag(help: "Only delete the Linodes of earlier checks of the pool.")
  var cleanUp = false

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func validate() throws {
    if keep, cleanUp { throw ValidationError("--keep and --clean-up cannot be combined") }
  }

  func run() async throws {
    let mode: CheckPool.Mode = cleanUp ? .cleanUp : keep ? .keep : .delete
    try await options.apply("pool check", CheckPool(name: name, mode: mode))
  }
}

/// Sets the number of machines in a pool.
struct PoolScaleCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "scale", abstract: "Set the number of Linodes in a node pool.",
    discussion: """
      Shows a plan and asks for approval. When scaling up, waits until the new nodes are ready. \
      When scaling down, drains nodes before deleting their Linodes. If cluster-autoscaler is \
      running, it can resize the pool again, and removes new nodes that are not needed.

      Examples:
        helix-infra pool scale burst 3
      """)

  @Argument(help: "Name of the node pool in linode.yaml.")
  var name: String

  @Argument(help: "Desired number of Linodes.")
  var count: Int

  @OptionGroup var dataLoss: DataLossFlag
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("pool scale", ScalePool(name: name, size: count)) {
      $0.settings.overrides = dataLoss.overrides
    }
  }
}
