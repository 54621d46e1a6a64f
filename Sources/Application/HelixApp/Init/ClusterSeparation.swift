import FoundationEssentials
package import HelixAdoption
import HelixInventory
package import HelixModel
package import HelixSpec
import HelixSystem

/// Refuses an adoption that would mix clusters, and suggests commands that give each one its own directory.
package struct ClusterSeparation {
  private enum Transfer { case link, move }

  private let layout: InventoryLayout
  private let invocation: InitInvocation

  /// Returns nil if the source has no hosts file.
  package init?(source: String, _ invocation: InitInvocation) {
    guard
      let layout = InventoryLayout(
        source, workingDirectory: LocalFile.workingFolder, reader: DiskSourceReader())
    else { return nil }
    (self.layout, self.invocation) = (layout, invocation)
  }

  private var clusterFile: String { "\(layout.directory)/cluster.yaml" }
  private var selected: String { layout.hostsFiles.joined(separator: ", ") }

  /// Checks the files of the repository, before any host is contacted.
  package func check() throws(Diagnostic) {
    try RepositoryClusters(selecting: layout.directory).refuseDuplicate(name: invocation.name)
    if let owner = layout.clusterName { return try checkDirectory(ownedBy: owner) }
    let conflicting = layout.conflictingFiles
    guard !conflicting.isEmpty else { return }
    throw Diagnostic(
      "cannot write \(clusterFile) for \(selected)",
      reason: "it would also apply to \(conflicting.joined(separator: ", ")); nothing was written",
      remedy: "give the cluster its own directory: "
        + commands(.link, layout.hostsFiles, invocation))
  }

  private func checkDirectory(ownedBy owner: String) throws(Diagnostic) {
    guard invocation.limit != nil || !layout.siblings.isEmpty else { return }
    let remedy: Remedy
    if owner == invocation.name {
      remedy = "to adopt another cluster, put its own name directly after init"
    } else if invocation.limit != nil {
      remedy =
        "give the cluster its own directory: " + commands(.link, layout.hostsFiles, invocation)
    } else {
      // A link would leave the hosts next to the other cluster's cluster.yaml.
      remedy =
        "if \(selected) has no node of \(owner), move it and update any Ansible setting that names it: "
        + commands(.move, layout.hostsFiles, invocation)
    }
    throw Diagnostic(
      "\(clusterFile) already exists, and describes the cluster \(owner)",
      reason: "a directory can have only one cluster; nothing was written", remedy: remedy)
  }

  /// Returns the error for an inventory with several running clusters, and the commands that adopt each one.
  package func diagnostics(for found: RunningCluster.SeveralClusters, in inventory: Inventory)
    -> [Diagnostic]
  {
    var names = Set(RepositoryClusters(selecting: layout.directory).others.map(\.name))
    var notes: [Diagnostic] = []
    for (index, nodes) in found.clusters.enumerated() {
      let foreign = found.clusters.joined().filter { !nodes.contains($0) }
      let part = selection(of: nodes, without: foreign, in: inventory)
      var next = invocation
      next.limit = part.limit
      next.name = part.label.lowercased().replacing("_", with: "-")
      if NewInventory.problem(ofName: next.name) != nil || !names.insert(next.name).inserted {
        next.name = "\(invocation.name)-\(index + 1)"
      }
      notes.append(
        Diagnostic(
          "one cluster consists of \(nodes.map(\.rawValue).joined(separator: ", "))",
          remedy: "adopt it as \(next.name): " + commands(.link, part.files, next), severity: .note)
      )
    }
    return [found.diagnostic] + notes
  }

  /// Selects a cluster by its hosts file if possible, then by its group, and otherwise by its host names.
  private func selection(of nodes: [HostName], without foreign: [HostName], in inventory: Inventory)
    -> (files: [String], limit: String?, label: String)
  {
    func files(of hosts: [HostName]) -> [String] {
      hosts.compactMap { inventory.host($0)?.location.file }.uniqued().map {
        InventoryLayout.normalized($0, workingDirectory: LocalFile.workingFolder)
      }
    }
    let foreignFiles = Set(files(of: foreign))
    if let file = files(of: nodes).first, foreignFiles.isDisjoint(with: files(of: nodes)) {
      let stem = URL(filePath: file).deletingPathExtension().lastPathComponent
      return (layout.hostsFiles.filter { !foreignFiles.contains($0) }, nil, stem)
    }
    let tree = GroupTree(inventory.groups)
    let parentsFirst = inventory.groups.filter { !$0.children.isEmpty }.map(\.name) + tree.names
    let group = parentsFirst.first { name in
      let members = Set(tree.hosts(of: name))
      return name != "ungrouped" && members.isSuperset(of: nodes)
        && members.isDisjoint(with: foreign)
    }
    return (layout.hostsFiles, group ?? nodes.map(\.rawValue).joined(separator: ","), group ?? "")
  }

  /// Returns a shell command line that fills a new directory and runs `init` for it.
  private func commands(_ transfer: Transfer, _ files: [String], _ next: InitInvocation)
    -> FixCommand
  {
    let target = ClusterDirectory.unusedPath(for: next.name, reader: DiskSourceReader())
    let link = { (path: String) -> [String] in
      ["ln", "-s", path.hasPrefix("/") ? path : "../../\(path)"]
    }
    let parent = (files.first ?? "").parentPath
    var steps: [[String]] = [["mkdir", "-p", target]]
    var sources: [String] = []
    for file in files {
      guard file.parentPath == parent else {
        sources.append(file)
        continue
      }
      // In a directory, the prefix marks the hosts file of a failover target.
      let path = "\(target)/\(file.baseName.trimmingPrefix("hosts-"))"
      steps.append((transfer == .link ? link(file) : ["mv", file]) + [path])
      sources.append(path)
    }
    for name in ["group_vars", "host_vars"] {
      let path = parent.isEmpty ? name : "\(parent)/\(name)"
      guard FileManager.default.fileExists(atPath: path) else { continue }
      // init writes a node's settings to host_vars, where a host of the same name would also read them.
      let isCopied = name == "host_vars" && layout.sharesHostNames()
      steps.append((isCopied ? ["cp", "-RL", path] : link(path)) + ["\(target)/\(name)"])
    }
    let lines: [String] = steps.map { $0.map { shellQuoted($0) }.joined(separator: " ") }
    let source = sources.count == 1 ? target : sources.joined(separator: ",")
    return .all(lines.map(FixCommand.shell) + [next.command(inventory: source)])
  }
}
