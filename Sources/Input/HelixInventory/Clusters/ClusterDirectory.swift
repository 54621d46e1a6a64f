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
  private let token: SecretName?
  /// The paths in `secrets.files`, in a form that is comparable between directories.
  private let secretFiles: [String]
  /// The S3 settings of the servers, as far as cluster.yaml has them as plain text.
  package let s3Settings: [String: String]

  package init?(_ path: String, reader: any SourceReader) {
    let file = "\(path)/cluster.yaml"
    guard let text = try? reader.text(of: file),
      let top = Fields(try? YAMLReader.readOne(text, file: file)), let name = top.text("cluster")
    else { return nil }
    self.path = path
    self.name = name.value
    token = top.fields("k3s")?.secret("token")?.value
    secretFiles = (top.fields("secrets")?.texts("files") ?? []).map {
      InventoryLayout.normalized("\(path)/../\($0.value)", workingDirectory: "/")
    }
    let entries: [Mapping.Entry] = ["config", "server-config"].flatMap {
      top.fields("k3s")?.fields($0)?.mapping.entries ?? []
    }
    s3Settings = Dictionary(
      entries.filter { $0.key.hasPrefix("etcd-s3") }.compactMap { entry in
        entry.value.scalarText.map { (entry.key, $0) }
      }
    ) { _, last in last }
    let patterns: [String] = ["servers", "agents"].flatMap { key -> [String] in
      top.fields("k3s")?.texts(key).map(\.value) ?? []
    }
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

  /// Returns the remedy for a directory that is not a cluster; nil if the repository has no cluster elsewhere.
  package static func selectionRemedy(insteadOf directory: String, reader: any SourceReader)
    -> Remedy?
  {
    guard !reader.exists("\(directory)/cluster.yaml") else { return nil }
    let options = others(than: directory, reader: reader).map {
      "--inventory \(shellQuoted($0.path))"
    }
    return options.isEmpty ? nil : "select a cluster with \(options.joined(separator: " or "))"
  }

  /// Returns whether another cluster also has failover targets, whose local files could have the same names.
  package static func hasOtherFailoverCluster(than directory: String, reader: any SourceReader)
    -> Bool
  {
    others(than: directory, reader: reader).contains { reader.exists("\($0.path)/aws.yaml") }
  }

  /// Returns a warning if `other` is a different cluster with this cluster's name or token.
  func copyWarning(about other: ClusterDirectory, reader: any SourceReader) -> Diagnostic? {
    if name == other.name {
      // Two directories may describe the same nodes, for example through a symbolic link.
      guard Set(nodeAddresses(reader: reader)) != Set(other.nodeAddresses(reader: reader)) else {
        return nil
      }
      return Diagnostic(
        "\(path)/ and \(other.path)/ both define the cluster \(name), with different hosts",
        reason: "the name identifies a cluster's kubeconfig context and cloud resources",
        remedy: "if they are different clusters, give the new one its own name and token secret",
        severity: .warning)
    }
    guard let token, token == other.token, secretFiles == other.secretFiles else { return nil }
    return Diagnostic(
      "the clusters \(name) and \(other.name) both use the secret \"\(token.rawValue)\" as their token",
      reason: "the token gives administrator access to both clusters",
      remedy: "set k3s.token of one cluster to a new secret, and rotate its token if it is running",
      severity: .warning)
  }

  /// Returns the addresses that the static hosts files list for the cluster's nodes.
  package func nodeAddresses(reader: any SourceReader) -> [String] {
    StaticHostsFile.all(in: path, reader: reader).flatMap(\.hosts)
      .filter { !nodePatterns.isDisjoint(with: $0.groups.union([$0.name, InventoryDraft.all])) }
      .map(\.address)
  }
}
