package import HelixModel
internal import HelixYAML

/// An inventory directory that has a cluster.yaml.
package struct ClusterDirectory: Sendable {
  /// The parent of the directories that `init` suggests.
  package static let suggestedParent = "clusters"

  package let path: String
  package let name: String
  /// The terms of `k3s.servers` and `k3s.agents`.
  private let nodePatterns: Set<String>

  init?(_ path: String, reader: any SourceReader) {
    let file = "\(path)/cluster.yaml"
    guard let text = try? reader.text(of: file),
      let top = Fields(try? YAMLReader.readOne(text, file: file)), let name = top.text("cluster")
    else { return nil }
    self.path = path
    self.name = name.value
    let patterns: [String] = ["servers", "agents"].compactMap { top.fields("k3s")?.text($0)?.value }
    nodePatterns = Set(
      patterns.joined(separator: ",").replacing(":", with: ",").split(separator: ",")
        .map { String($0) })
  }

  /// Returns the clusters in the conventional directories and next to `directory`, except for its own.
  package static func others(than directory: String, reader: any SourceReader) -> [ClusterDirectory]
  {
    let parents = [
      InventorySelection.defaultDirectory, "inventories", suggestedParent,
      InventorySource.folder(above: directory),
    ]
    let paths = parents.flatMap { parent -> [String] in
      let names = (try? reader.names(in: parent)) ?? []
      return [parent] + names.map { parent == "." ? $0 : "\(parent)/\($0)" }
    }
    return (["."] + paths).uniqued().filter { $0 != directory }
      .compactMap { ClusterDirectory($0, reader: reader) }
  }

  /// Returns an unused directory for a cluster; Flux repositories often have clusters/NAME already.
  package static func unusedPath(for name: String, reader: any SourceReader) -> String {
    let path = "\(suggestedParent)/\(name)"
    let candidates = [path] + (1...99).map { $0 == 1 ? "\(path)-nodes" : "\(path)-nodes-\($0)" }
    return candidates.first { !reader.exists($0) } ?? path
  }

  /// Returns the remedy for a missing default inventory; nil if the repository has no cluster elsewhere.
  static func selectionRemedy(insteadOf directory: String, reader: any SourceReader) -> String? {
    guard directory == InventorySelection.defaultDirectory else { return nil }
    let options = others(than: directory, reader: reader).map {
      "--inventory \(shellQuoted($0.path))"
    }
    return options.isEmpty ? nil : "select a cluster with \(options.joined(separator: " or "))"
  }

  /// Returns the addresses that the static hosts files list for the cluster's nodes.
  package func nodeAddresses(reader: any SourceReader) -> [String] {
    StaticHostsFile.all(in: path, reader: reader).flatMap(\.hosts)
      .filter { !nodePatterns.isDisjoint(with: $0.groups.union([$0.name, InventoryDraft.all])) }
      .map(\.address)
  }
}
