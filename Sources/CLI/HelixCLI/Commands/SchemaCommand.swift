import ArgumentParser
import HelixInventory

/// Prints the JSON Schema of a document.
struct SchemaCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "schema",
    abstract: "Print the JSON Schema of a configuration file or of JSON output.",
    discussion: """
      To validate cluster.yaml in an editor, save its schema as .schemas/cluster.json and make \
      this the first line of cluster.yaml:

        # yaml-language-server: $schema=../.schemas/cluster.json

      Examples:
        helix-infra schema cluster
        helix-infra schema plan
      """)

  enum Document: String, ExpressibleByArgument, CaseIterable {
    case cluster, linode, aws, plan, events, facts, exec, status, lock, simulate, snapshots,
      pools
    case upgradeStatus = "upgrade-status"
    case failoverStatus = "failover-status"
  }

  @Argument(
    help: ArgumentHelp(
      "Schema to print.",
      discussion: """
        cluster, linode and aws describe the inventory files of those names. plan, facts, exec, \
        status and simulate describe the --json output of those commands. upgrade-status and \
        failover-status do the same for upgrade status and failover status. Use events for apply, \
        lock for unlock, snapshots for etcd list, and pools for pool list.
        """))
  var document: Document

  @OptionGroup var common: CommonOptions

  func run() async throws {
    Console(common).writeOutput(schema + "\n")
  }

  private var schema: String {
    switch document {
    case .cluster, .linode, .aws: DocumentSchemas.schema(of: "\(document.rawValue).yaml") ?? ""
    case .plan: OutputSchemas.plan
    case .events: OutputSchemas.events
    case .facts: OutputSchemas.facts
    case .exec: OutputSchemas.exec
    case .status: OutputSchemas.status
    case .lock: OutputSchemas.lock
    case .simulate: OutputSchemas.simulate
    case .snapshots: OutputSchemas.snapshots
    case .pools: OutputSchemas.pools
    case .upgradeStatus: OutputSchemas.upgradeStatus
    case .failoverStatus: OutputSchemas.failoverStatus
    }
  }
}
