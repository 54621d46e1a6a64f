import HelixModel
import HelixPlan

/// The mode and owner of config.yaml on a host.
package struct InstalledConfigAccess: Sendable, Hashable, CustomStringConvertible {
  /// The header of a config.yaml whose mode is preserved; without it, mode 0600 was set by an earlier version.
  package static let adoptedLine = "# helix-infra keeps the mode and owner of this file."

  package let mode: String
  package let owner: String
  package let ownerID: String
  /// The ID and the name of the file's group, and those of the kubeconfig's group.
  package let group: [String]
  package let kubeconfigGroup: [String]
  package let hasAdoptedLine: Bool

  init?(_ lines: FactLines) {
    let (names, numbers) = (words(of: lines["mode"] ?? ""), words(of: lines["owner"] ?? ""))
    guard names.count >= 2 else { return nil }
    (mode, owner) = (names[0], names[1])
    ownerID = numbers.first ?? owner
    group = Array(numbers.dropFirst())
    kubeconfigGroup = words(of: lines["kubeconfig-group"] ?? "")
    hasAdoptedLine = lines.has("adopted-mode")
  }

  package var description: String { "\(mode) \(owner)" }
}
