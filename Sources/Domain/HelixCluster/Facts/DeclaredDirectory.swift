import HelixModel
package import HelixPlan
package import HelixSpec

/// The state of the custom data directory declared in the inventory.
///
/// The directory is read separately because a new host is not yet configured to use it.
package struct DeclaredDirectory: Sendable, Hashable {
  /// Whether the directory contains a node identity or a datastore.
  var hasData: Bool
  package var space: MachineFacts.DiskSpace

  /// Returns the fact for a custom directory, or nil for the default directory, which other facts already cover.
  package static func fact(_ data: K3sDataDirectory) -> Fact<DeclaredDirectory>? {
    guard data != .standard else { return nil }
    return Fact<DeclaredDirectory>(
      "k3s-data-dir",
      command: .declaredDirectoryFact(declared: data.path),
      parse: { (answer) throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard lines.has("end") else {
          throw Diagnostic("cannot read \(data.path)", reason: "the host's output is incomplete")
        }
        return DeclaredDirectory(
          hasData: lines.has("has-data"),
          space: MachineFacts.DiskSpace(path: data.path, lines, suffix: "data"))
      }, summary: { $0.hasData ? "k3s data" : "no k3s data" })
  }
}
