import ArgumentParser
import FoundationEssentials
import HelixInventory
import HelixModel
import HelixSpec

/// Shows the inventory as Ansible would.
struct InventoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "inventory", abstract: "Show the hosts, groups and variables of the inventory.",
    discussion: """
      --list and --host print the same output as ansible-inventory.

      Examples:
        helix-infra inventory
        helix-infra inventory --host server-1
      """)

  enum Form: EnumerableFlag {
    case list, graph

    static func help(for form: Form) -> ArgumentHelp? {
      switch form {
      case .list: "Print all groups, hosts and variables as JSON."
      case .graph: "Print groups and hosts as a tree."
      }
    }
  }

  @Flag var form: Form = .graph

  @Option(help: "Print the variables of this host as JSON.", completion: HostCompletion.hosts)
  var host: String?

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read(skipsDecryption: true)
      console.report(inventory.warnings)
      if let host {
        console.writeOutput(Data((try variables(of: host, in: inventory) + "\n").utf8))
      } else {
        switch form {
        case .list: console.writeOutput(Data((try InventoryListing.list(inventory) + "\n").utf8))
        case .graph:
          console.writeOutput(
            try InventoryListing.graph(inventory) + "\n" + InventoryText.cloud(inventory))
        }
      }
    }
  }

  private func variables(of host: String, in inventory: Inventory) throws(Diagnostics) -> String {
    do {
      return try InventoryListing.host(HostName(host), in: inventory)
    } catch {
      throw Diagnostics(error)
    }
  }
}
