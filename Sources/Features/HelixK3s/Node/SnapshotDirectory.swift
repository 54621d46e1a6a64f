import HelixCluster
package import HelixModel
package import HelixPlan
import HelixPreflight
import HelixSpec

/// Creates a server's custom snapshot directory (`etcd-snapshot-dir`).
///
/// k3s creates only the default directory (k3s pkg/etcd/snapshot.go, `snapshotDir`). No restart is needed, because k3s
/// looks up the directory for each snapshot.
package struct SnapshotDirectory: Resource {
  private let node: K3sNode
  private let path: String

  /// Returns nil if the server uses the default snapshot directory.
  init?(on node: K3sNode) {
    let settings = node.cluster.settings(of: node.host, .server)
    guard let path = settings["etcd-snapshot-dir"]?.texts.first, !path.isEmpty else { return nil }
    self.node = node
    self.path = path
  }

  package var address: ResourceAddress { node.address("k3s-snapshot-directory") }
  package var location: SourceLocation? { node.location }
  package var dependencies: [Dependency] { Dependency.on([node.address(K3sPreflight.kind)]) }
  package var requiredFacts: [FactQuery] { [FactQuery(existenceFact, on: node.host)] }

  private var existenceFact: Fact<Bool> {
    Fact<Bool>(
      "k3s-snapshot-directory",
      command: "if [ -d \(shellQuoted(path)) ]; then echo present; else echo absent; fi",
      parse: { (answer) throws(Diagnostic) in FactLines(answer.output).has("present") },
      summary: { $0 ? "present" : "absent" })
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if try facts.read(existenceFact, on: node.host) {
      return .unchanged(reason: "directory exists")
    }
    return .change(
      ResourceChange(
        .create, fields: [FieldChange("path", after: path)],
        reason: "k3s does not create etcd-snapshot-dir",
        steps: [
          step(
            "create", "create the snapshot directory on \(node.host)", on: node.host,
            run: Self.creationScript(of: path))
        ]))
  }

  /// Returns a script that creates a directory readable only by root.
  ///
  /// An existing directory keeps its mode.
  package static func creationScript(of path: String) -> String {
    "mkdir -p -m 700 -- \(shellQuoted(path))"
  }
}
