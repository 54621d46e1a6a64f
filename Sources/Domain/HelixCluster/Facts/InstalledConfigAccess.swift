import HelixModel
import HelixPlan

/// The mode and owner of config.yaml on a host.
package struct InstalledConfigAccess: Sendable, Hashable, CustomStringConvertible {
  /// The header line that marks the mode and owner of config.yaml as preserved.
  ///
  /// If the line is missing, a mode of 0600 is assumed to come from version 0.1.
  package static let preservedModeHeader = "# helix-infra keeps the mode and owner of this file."

  package let mode: String
  package let owner: String
  package let ownerID: String
  /// The ID and name of the file's group.
  package let group: [String]
  /// The ID and name of the kubeconfig's group.
  package let kubeconfigGroup: [String]
  package let hasPreservedModeHeader: Bool

  init?(_ lines: FactLines) {
    let (names, numbers) = (words(of: lines["mode"] ?? ""), words(of: lines["owner"] ?? ""))
    guard names.count >= 2 else { return nil }
    (mode, owner) = (names[0], names[1])
    ownerID = numbers.first ?? owner
    group = Array(numbers.dropFirst())
    kubeconfigGroup = words(of: lines["kubeconfig-group"] ?? "")
    hasPreservedModeHeader = lines.has("adopted-mode")
  }

  package var description: String { "\(mode) \(owner)" }
}
