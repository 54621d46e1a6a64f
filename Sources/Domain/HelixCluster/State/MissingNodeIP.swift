package import HelixModel
package import HelixSpec

extension K3sHostState {
  /// Returns the problem of a `node-ip` that is on no interface of the host; a warning unless it is the primary address.
  package func missingNodeIP(
    of member: K3sCluster.Member, _ role: K3sNodeRole, _ machine: MachineFacts
  ) -> Diagnostic? {
    let hostAddresses = machine.addresses.compactMap { IPAddress($0)?.bytes }
    guard !hostAddresses.isEmpty, let setting = settings[role, "node-ip"] else { return nil }
    let configured = K3sConfigValue.text(setting.value).items
    let missing = configured.first { text in
      // The host reports no loopback address, and an unspecified address only selects an IP family.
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
