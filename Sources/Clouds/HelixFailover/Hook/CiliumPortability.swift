import HelixCluster
import HelixKubernetes
import HelixModel
import HelixSpec

/// Detects Cilium settings that move with etcd, but work only at the primary site.
struct CiliumPortability {
  /// The names of an EC2 instance's first interface under Debian 12, on Nitro and on Xen.
  private static let ec2Interfaces = ["ens5", "enX0"]

  let cilium: CiliumSettings
  let target: AWSSpec.Target
  /// The endpoint and the server addresses of the primary site.
  let primaryAddresses: [String]

  var findings: [Diagnostic] {
    // Only a drill can show what a hook changes.
    guard target.platform == .ec2, target.hook == nil else { return [] }
    let found: [Diagnostic?] = [apiHostProblem, apiURLsWarning, routingProblem, netkitWarning]
    return found.compactMap(\.self) + deviceWarnings
  }

  private var hasSeveralNodes: Bool { target.servers + target.agents > 1 }

  private var apiHostProblem: Diagnostic? {
    guard let host = cilium.apiHost, !isLoopback(host) else { return nil }
    // A DNS name may follow the cluster, and kube-vip may assign the address to the target's only node.
    let isCertain = isIPAddress(host) && primaryAddresses.contains(host) && hasSeveralNodes
    return problem(
      "Cilium's k8sServiceHost is an address outside target \(target.site)",
      reason: "no node becomes Ready unless its Cilium agent reaches the target's API",
      change: "set k8sServiceHost=127.0.0.1, k8sServicePort=6444", isCertain ? .error : .warning)
  }

  private var apiURLsWarning: Diagnostic? {
    guard !cilium.apiURLs.isEmpty,
      !cilium.apiURLs.contains(where: { $0.contains("127.0.0.1:") || $0.contains("localhost:") })
    else { return nil }
    return problem(
      "Cilium's k8s.apiServerURLs has only addresses outside target \(target.site)",
      reason: "no node becomes Ready unless its Cilium agent reaches the target's API",
      change: "set k8s.apiServerURLs=https://127.0.0.1:6444", .warning)
  }

  /// Direct routes need one layer 2 network (cilium/cilium#31124), and no source/destination check (#14243).
  private var routingProblem: Diagnostic? {
    guard cilium.usesNativeRouting, hasSeveralNodes || target.autoscale != nil else { return nil }
    // The user may have prepared their own VPC for pod addresses.
    let isCertain = hasSeveralNodes && !cilium.isEncrypted && target.network == nil
    return problem(
      "Cilium uses native routing, which target \(target.site) does not provide",
      reason: "EC2 drops packets with pod addresses, so pods on different nodes cannot connect",
      change: "set \(cilium.tunnelValues)", isCertain ? .error : .warning)
  }

  private var netkitWarning: Diagnostic? {
    guard cilium.usesNetkit else { return nil }
    return problem(
      "Cilium uses netkit devices, which the kernel of target \(target.site) lacks",
      reason: "the machines run Debian 12, whose kernel predates netkit",
      change: "set bpf.datapathMode=veth", .warning)
  }

  private var deviceWarnings: [Diagnostic] {
    cilium.devices.compactMap { setting -> Diagnostic? in
      let selected = setting.names.filter { !$0.hasPrefix("!") }
      guard !selected.isEmpty, !selected.contains(where: Self.matchesEC2Interface) else {
        return nil
      }
      return problem(
        "Cilium's \(setting.value) may match no interface at target \(target.site)",
        reason:
          "it selects \(selected.joined(separator: ", ")), but EC2 instances usually have ens5",
        change: "remove \(setting.value)", .warning)
    }
  }

  private static func matchesEC2Interface(_ pattern: String) -> Bool {
    guard pattern.hasSuffix("+") else { return ec2Interfaces.contains(pattern) }
    let start = String(pattern.dropLast())
    return ec2Interfaces.contains { $0.hasPrefix(start) }
  }

  private func problem(
    _ summary: String, reason: String, change: String, _ severity: Diagnostic.Severity
  ) -> Diagnostic {
    Diagnostic(
      summary, reason: reason,
      remedy: "in Cilium's Helm values, \(change), then save a snapshot; or give the target a"
        + " hook, as in docs/guides/failover-targets.md#adapt-the-pod-network",
      at: target.name.location, severity: severity)
  }
}

extension ClusterChecks {
  var ciliumFindings: [Diagnostic] {
    guard let cilium = objects.cilium, let k3s = inventory.cluster?.k3s else { return [] }
    var addresses: [String] = k3s.servers.compactMap { inventory.host($0)?.connection.address }
    if let endpoint = k3s.endpoint { addresses.append(endpoint.value) }
    return CiliumPortability(cilium: cilium, target: target.target, primaryAddresses: addresses)
      .findings
  }
}
