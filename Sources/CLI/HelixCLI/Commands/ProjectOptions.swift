import ArgumentParser
import HelixApp
import HelixInventory

/// The options that select the inventory, and filter its hosts, resources and tasks.
struct ProjectOptions: ParsableArguments {
  @OptionGroup var inventory: InventoryOptions
  @OptionGroup var filters: FilterOptions
  @OptionGroup var lost: LostOptions

  static let defaultPlaybookHelp =
    "default: playbook in cluster.yaml, or \(PlanRequest.defaultPlaybook)"

  func request(playbooks: [String]) -> PlanRequest {
    PlanRequest(inventory, lost, filters, playbooks: playbooks)
  }

  /// Whether an argument names a playbook rather than a saved plan.
  static func isPlaybook(_ path: String) -> Bool {
    path.hasSuffix(".yaml") || path.hasSuffix(".yml")
  }
}

/// The options that limit a run to some hosts, resources or tasks.
struct FilterOptions: ParsableArguments {
  @Option(
    name: .shortAndLong,
    help: ArgumentHelp(
      "Limit the run to hosts that match this Ansible host pattern.", valueName: "pattern"),
    completion: HostCompletion.patterns)
  var limit: String?

  @OptionGroup var tasks: TaskFilterOptions
}

/// The options that limit a run to some resources or tasks.
struct TaskFilterOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Limit the run to this HOST/RESOURCE pattern, such as 'agent-*/k3s-*'; repeatable.",
      valueName: "address"))
  var target: [String] = []

  @Option(help: "Run only tasks and roles with one of these comma-separated tags; repeatable.")
  var tags: [String] = []

  @Option(
    help: ArgumentHelp(
      "Skip tasks and roles with one of these comma-separated tags; repeatable.", valueName: "tags")
  )
  var skipTags: [String] = []

  var isEmpty: Bool { target.isEmpty && tags.isEmpty && skipTags.isEmpty }
}

/// The filters of a command that must not run partially, which are parsed only for a clear error.
struct RejectedFilters: ParsableArguments {
  @OptionGroup(visibility: .private) var filters: FilterOptions

  func validate() throws {
    guard filters.limit != nil || !filters.tasks.isEmpty else { return }
    throw ValidationError("this command does not accept --limit, --target, --tags or --skip-tags")
  }
}

/// The option that marks nodes as permanently lost.
struct LostOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Treat this node as permanently lost: do not wait for it, and delete it from the cluster; repeatable.",
      valueName: "node"))
  var lost: [String] = []
}

extension PlanRequest {
  init(
    _ inventory: InventoryOptions, _ lost: LostOptions, _ filters: FilterOptions?,
    playbooks: [String]
  ) {
    func split(_ lists: [String]?) -> [String] {
      (lists ?? []).flatMap { $0.split(separator: ",").map(String.init) }
    }
    let selection = inventory.selection
    self.init(
      inventory: selection.source, playbooks: playbooks, limit: filters?.limit,
      targets: filters?.tasks.target ?? [], tags: split(filters?.tasks.tags),
      skipTags: split(filters?.tasks.skipTags), extraVariables: inventory.extraVars,
      lost: lost.lost.isEmpty ? nil : lost.lost, inventoryWarnings: selection.warnings)
  }
}
