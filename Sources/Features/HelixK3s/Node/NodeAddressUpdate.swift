package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// Replaces the addresses of a Node that its host no longer has.
///
/// Since kube-router v2.5 (k3s commit 573da0d41), k3s exits at startup if its Node's InternalIP is on no interface. The
/// kubelet never replaces that address (kubernetes pkg/kubelet/nodestatus/setters.go, `NodeAddress`). k3s's cloud
/// controller does so once a minute, and an only server exits before that controller has its lease (k3s issue 12844).
///
/// A start with `disable-network-policy` would also avoid the exit. But pods would run without their policies, and
/// every agent that starts meanwhile would keep that setting (k3s pkg/agent/config/config.go, `DisableNPC`).
package struct NodeAddressUpdate: Sendable {
  private let node: K3sNode
  private let machine: MachineFacts

  package init(_ node: K3sNode, _ machine: MachineFacts) {
    self.node = node
    self.machine = machine
  }

  /// Returns the address that k3s is most likely to choose; its cloud controller corrects a wrong choice.
  package func replacement(in family: IPFamily?) -> String? {
    let declared = node.cluster.settings(of: node.host, node.role)["node-ip"]?.items ?? []
    let routed = machine.interfaces.filter { $0.name == machine.defaultInterface }
      .flatMap { interface in
        machine.addresses.filter { IPAddress($0).map(interface.network.contains) == true }
      }
    return (declared + [node.member.address] + routed).first {
      machine.addresses.contains($0) && IPAddress($0)?.family == family
    }
  }

  /// Returns the change to show in a plan, or nil if the host has all the addresses of the Node.
  func field(_ live: LiveNode) -> FieldChange? {
    guard live.addresses.contains(where: machine.lacksAddress) else { return nil }
    let updated = live.addresses.compactMap {
      machine.lacksAddress($0) ? replacement(in: IPAddress($0)?.family) : $0
    }
    return FieldChange(
      "InternalIP", before: live.addresses.joined(separator: ","),
      after: updated.uniqued().joined(separator: ","))
  }

  /// The instructions for a running server, before k3s starts on the node.
  var beforeStart: [Instruction] { update(restarts: false) }

  /// The instructions for the node itself once its API has responded, if no API could be used before its start.
  ///
  /// The API is ready again when they end.
  package var afterStart: [Instruction] {
    update(restarts: true).flatMap { [$0, .wait(HealthGate(node: node).apiReady)] }
  }

  private func update(restarts: Bool) -> [Instruction] {
    guard !machine.addresses.isEmpty else { return [] }
    let script = renderScript(
      .setNodeAddresses(
        node: node.name, hostAddresses: machine.addresses.joined(separator: " "),
        ipv4: replacement(in: .ipv4) ?? "", ipv6: replacement(in: .ipv6) ?? "", restarts: restarts))
    let title = "update the addresses of node \(node.name)"
    return [.launch(BackgroundScript(title, script: script, timeout: 600))]
  }
}
