import HelixModel

/// A change that was rolled back on a host, as the restart script records it there.
package struct RolledBackChange: Sendable, Hashable {
  package let digest: String
  /// The pattern of the known error that k3s logged, or else the check that failed; older versions may record neither.
  package let error: String

  init?(_ line: String) {
    let parts = line.split(separator: " ", maxSplits: 1).map(String.init)
    guard let digest = parts.first else { return nil }
    self.digest = digest
    error = parts.count > 1 ? parts[1] : ""
  }
}
