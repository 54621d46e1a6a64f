package import HelixModel
package import HelixSpec

extension K3sHostState {
  /// Returns a diagnostic if a `node-ip` address is not assigned to any of the host's interfaces.
  ///
  /// A missing primary address is an error. Any other missing address is a warning.
  package func missingNodeIP(
    of member: K3sCluster.Member, _ role: K3sNodeRole, _ machine: MachineFacts
  ) -> Diagnostic? {
    let hostAddresses = machine.addresses.compactMap { IPAddress($0)?.bytes }
    guard !hostAddresses.isEmpty, let setting = settings[role, "node-ip"] else { return nil }
    let configured = K3sConfigValue.text(setting.value).items
    let missing = configured.first { text in
      // Skip loopback addresses, which the host does not report, and 0.0.0.0 and ::, which only select an IP family.
      guard !isLoopback(text), let bytes = IPAddress(text)?.bytes else { return false }
      return bytes.contains { $0 != 0 } && !hostAddresses.contains(bytes)
    }
    guard let missing else { return nil }
    let isPrimary = missing == configured.first
    return Diagnostic(
      "node-ip \(missing) is not an address of \(member.host)",
      reason: "\(setting.origin) sets it, so other nodes and pods connect to an address that is on"
        + " none of the host's interfaces",
      remedy: "assign \(missing) to the host again"
        + (datastore == .etcd && isPrimary
          ? ", because etcd identifies the member by that address"
          : "; or update the host's address and node-ip in the inventory, and run: helix-infra apply"),
      at: member.place, severity: isPrimary ? .error : .warning)
  }
}
