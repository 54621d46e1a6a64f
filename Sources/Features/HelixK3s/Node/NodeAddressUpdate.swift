import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Updates a Node's outdated IP addresses before k3s starts on its host.
///
/// Until k3s commit 11cf25006, the network policy controller reads the Node before the kubelet has updated it, and k3s
/// exits if the address is on no interface (k3s issue 12844). Once it runs, k3s sets the addresses itself.
struct NodeAddressUpdate {
  private let nodeName: String
  private let oldAddresses: [String]
  private let newAddresses: [String]

  /// Returns nil if the host has all the addresses of the Node.
  init?(_ node: K3sNode, _ live: LiveNode, _ machine: MachineFacts) {
    guard live.addresses.contains(where: machine.lacksAddress) else { return nil }
    let declared = node.cluster.settings(of: node.host, node.role)["node-ip"]?.items ?? []
    let routed = machine.interfaces.filter { $0.name == machine.defaultInterface }
      .flatMap { interface in
        machine.addresses.filter { IPAddress($0).map(interface.network.contains) == true }
      }
    let candidates = (declared + [node.member.address] + routed).filter(machine.addresses.contains)
    nodeName = node.name
    oldAddresses = live.addresses
    newAddresses = oldAddresses.compactMap { address in
      guard machine.lacksAddress(address) else { return address }
      return candidates.first { IPAddress($0)?.family == IPAddress(address)?.family }
    }.uniqued()
  }

  var field: FieldChange {
    FieldChange(
      "InternalIP", before: oldAddresses.joined(separator: ","),
      after: newAddresses.joined(separator: ","))
  }

  var instruction: Instruction {
    .run(
      titled: "set the addresses of node \(nodeName)",
      renderScript(
        PackageResources.set_node_addresses_sh,
        ["node": nodeName, "addresses": newAddresses.joined(separator: ",")], using: [.kubectl]))
  }
}
