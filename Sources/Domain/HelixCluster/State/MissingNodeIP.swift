package import HelixModel
package import HelixSpec

extension K3sHostState {
  /// Returns the addresses in the `node-ip` that is in effect on the host.
  package func nodeIPs(_ role: K3sNodeRole) -> [String] {
    settings[role, "node-ip"].map { K3sConfigValue.text($0.value).items } ?? []
  }

  /// Returns a diagnostic if a `node-ip` address is not assigned to any of the host's interfaces.
  ///
  /// A missing primary address is an error. Any other missing address is a warning.
  package func missingNodeIP(
    of member: K3sCluster.Member, _ role: K3sNodeRole, _ machine: MachineFacts
  ) -> Diagnostic? {
    guard let setting = settings[role, "node-ip"] else { return nil }
    let configured = nodeIPs(role)
    guard let missing = configured.first(where: machine.lacksAddress) else { return nil }
    let isPrimary = missing == configured.first
    return Diagnostic(
      "node-ip \(missing) is not an address of \(member.host)",
      reason: "\(setting.origin) sets it, so other nodes and pods connect to an address that is on"
        + " none of the host's interfaces",
      remedy: "assign \(missing) to the host again; or update the host's address and node-ip in"
        + " the inventory, and run: \(.applyDefault)",
      at: member.place, severity: isPrimary ? .error : .warning)
  }
}

extension MachineFacts {
  /// Returns whether an IP address is known to be on none of the host's interfaces.
  package func lacksAddress(_ text: String) -> Bool {
    let own = addresses.compactMap { IPAddress($0)?.bytes }
    // Skip loopback addresses, which the host does not report, and 0.0.0.0 and ::, which only select an IP family.
    guard !own.isEmpty, !isLoopback(text), let bytes = IPAddress(text)?.bytes else { return false }
    return bytes.contains { $0 != 0 } && !own.contains(bytes)
  }
}
