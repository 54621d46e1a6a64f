import FoundationEssentials
import HelixInventory
package import HelixModel
import HelixPlaybooks
import HelixSystem

/// The inputs of a plan.
///
/// A saved plan stores these inputs so that the plan can be recomputed.
package struct PlanRequest: Codable, Sendable, Equatable {
  package var inventory: String
  /// The playbook paths; if empty, `Project` uses the default playbook.
  package var playbooks: [String]
  package var limit: String?
  /// The resource address globs from `--target`.
  ///
  /// An empty list selects all resources.
  var targets: [String]
  var tags: [String]
  var skipTags: [String]
  /// The unparsed `-e` arguments.
  var extraVariables: [String]
  /// The nodes that are permanently lost; nil if there are none.
  var lost: [String]?
  /// Whether to create an empty cluster in place of a lost one; nil means false.
  package var newCluster: Bool?
  /// The warnings produced while selecting the inventory.
  ///
  /// Saved plans omit these warnings because they specify the inventory explicitly.
  var inventoryWarnings: [Diagnostic] = []

  private enum CodingKeys: CodingKey {
    case inventory, playbooks, limit, targets, tags, skipTags, extraVariables, lost, newCluster
  }

  /// Whether the request covers the playbooks completely, without a limit, targets or tags.
  var isUnfiltered: Bool {
    limit == nil && targets.isEmpty && tags.isEmpty && skipTags.isEmpty
  }

  package init(
    inventory: String, playbooks: [String], limit: String? = nil, targets: [String] = [],
    tags: [String] = [], skipTags: [String] = [], extraVariables: [String] = [],
    lost: [String]? = nil, inventoryWarnings: [Diagnostic] = []
  ) {
    self.inventory = inventory
    self.playbooks = playbooks
    self.limit = limit
    self.targets = targets
    self.tags = tags
    self.skipTags = skipTags
    self.extraVariables = extraVariables
    self.lost = lost
    self.inventoryWarnings = inventoryWarnings
  }
}

extension PlanRequest {
  /// The playbook that runs if neither the command line nor cluster.yaml names one.
  package static let defaultPlaybook = "playbooks/site.yaml"

  /// Whether the request sets only the inventory, the playbooks and variables.
  package var hasNoOptions: Bool {
    isUnfiltered && lost == nil && newCluster == nil
  }

  /// Returns an unfiltered request for another playbook and inventory, with the same extra variables.
  package func selecting(playbook: String, inventory: String) -> PlanRequest {
    PlanRequest(inventory: inventory, playbooks: [playbook], extraVariables: extraVariables)
  }

  /// Returns whether both requests select the same hosts files, regardless of how their paths are written.
  package func hasSameInventory(as other: PlanRequest) -> Bool {
    resolvedHostsFiles == other.resolvedHostsFiles
  }

  private var resolvedHostsFiles: [String] {
    let layout = InventoryLayout(
      inventory, workingDirectory: LocalFile.workingFolder, reader: DiskSourceReader())
    return (layout?.hostsFiles ?? [inventory]).map { path -> String in
      // Resolve only the directory, because different clusters may link to one hosts file.
      let file = URL(filePath: path).absoluteURL
      return
        "\(file.deletingLastPathComponent().resolvingSymlinksInPath().path)/\(file.lastPathComponent)"
    }
  }

  func playbookOptions(_ extraVariables: Mapping) -> PlaybookOptions {
    PlaybookOptions(
      limit: limit.map { Located($0, at: SourceLocation(file: "--limit", line: 1, column: 1)) },
      tags: tags, skipTags: skipTags, extraVariables: extraVariables)
  }
}

extension PlanRequest {
  /// The arguments with which `apply` makes this request, apart from the inventory.
  package var arguments: [String] {
    let options: [(name: String, values: [String])] = [
      ("--limit", limit.map { [$0] } ?? []), ("--target", targets), ("--tags", tags),
      ("--skip-tags", skipTags), ("--lost", lost ?? []), ("--extra-vars", extraVariables),
    ]
    return playbooks + options.flatMap { name, values in values.map { "\(name)=\($0)" } }
      + (newCluster == true ? ["--new-cluster"] : [])
  }
}
