import ArgumentParser
import HelixApp
import HelixCloud
import HelixLinode
import HelixModel

/// The pools of machines that come and go.
struct PoolCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "pool", abstract: "List the pools of Linodes, and set their sizes.",
    subcommands: [PoolListCommand.self, PoolScaleCommand.self])
}

/// Shows the machines of all pools.
struct PoolListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "List the pools with their machines, and what they cost.")

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: "Hosts") var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  @Flag(help: "Print it as JSON; `helix-infra schema pools` describes it.")
  var json = false

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      guard let cluster = inventory.cluster, let spec = inventory.linode else {
        throw Diagnostics(
          Diagnostic(
            "there are no pools",
            reason: "the inventory has no \(inventory.cluster == nil ? "cluster" : "linode").yaml",
            remedy: "docs/linode.md shows how to write one"))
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
        console.answer(try PoolsDocument(report).jsonDocument())
      } else {
        console.answer(PoolsText.render(report))
      }
    }
  }
}

/// Gives a pool another number of machines.
struct PoolScaleCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "scale", abstract: "Set the number of machines of a pool.",
    discussion: """
      Plans, asks for approval and applies. New machines are waited for until their nodes are ready; \
      others are drained before they are deleted. Where cluster-autoscaler runs, it goes on from \
      this size, and takes away again what is not needed.
      """)

  @Argument(help: "The pool, by its name in linode.yaml.")
  var name: String

  @Argument(help: "How many machines it is to have.")
  var count: Int

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("pool scale") }

  func run() async throws {
    try await options.apply("pool scale", ScalePool(name: name, size: count))
  }
}
