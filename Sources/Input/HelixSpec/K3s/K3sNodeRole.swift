/// The role of a node, as k3s names it.
package enum K3sNodeRole: String, Sendable, Hashable, CaseIterable {
  case server, agent

  /// The systemd service, as the official installer names it.
  package var service: String { self == .server ? "k3s" : "k3s-agent" }

  package init?(service: String) {
    guard let role = Self.allCases.first(where: { $0.service == service }) else { return nil }
    self = role
  }
}
