import HelixModel

/// The record of a rolled-back change, written on the host by the restart script.
package struct RolledBackChange: Sendable, Hashable {
  package let digest: String
  /// The cause of the rollback: a known error pattern from the k3s log, or else the failed check.
  ///
  /// It may be empty in records written by version 0.1.
  package let error: String

  init?(_ line: String) {
    let parts = line.split(separator: " ", maxSplits: 1).map(String.init)
    guard let digest = parts.first else { return nil }
    self.digest = digest
    error = parts.count > 1 ? parts[1] : ""
  }
}
