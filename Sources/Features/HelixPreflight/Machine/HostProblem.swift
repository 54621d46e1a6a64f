import HelixCluster
import HelixModel
import HelixPlan

/// A host problem that prevents k3s from working, and its effect on the plan.
///
/// By default, installing a new node is refused. If an earlier task may fix the cause, the node is instead deferred
/// and checked again by the next plan. Running nodes only get a warning, so new checks never block existing clusters.
struct HostProblem: Sendable {
  /// The nodes blocked by the problem; all other nodes get a warning.
  enum Scope: Sendable {
    /// No node is blocked, because the problem is unconfirmed or k3s still partly works.
    case noNode
    case newNode
    /// Running nodes are blocked too, because k3s would fail to restart.
    case everyNode
  }

  /// The name that distinguishes this problem in resource addresses when a node has several problems.
  var name: String
  var diagnostic: Diagnostic
  /// The host on which the fix must be applied.
  var host: HostName
  /// The native tasks that may fix the problem; nil if only the inventory can fix it.
  ///
  /// A keyword is the start of a path, such as `/etc/fstab`, the end of a name, such as `*.mount`, or the whole name of
  /// a package or a service. It is in lower case.
  var fixKeywords: [String]?
  var blockedNodes = Scope.newNode

  /// The keywords of the tasks that may create an address, an interface or a route.
  static let networkKeywords: [String] = [
    "/etc/dhcp", "/etc/keepalived/", "/etc/nebula/", "/etc/netplan/", "/etc/network/",
    "/etc/networkmanager/",
    "/etc/openvpn/", "/etc/sysconfig/network", "/etc/systemd/network/", "/etc/wireguard/", "*route",
    "dhcpcd",
    "ifupdown", "keepalived", "nebula", "netbird", "netplan.io", "network-manager", "networking",
    "networkmanager", "openvpn", "openvpn-client", "openvpn-server", "systemd-networkd",
    "tailscale", "tailscaled",
    "wg-quick", "wireguard", "wireguard-tools", "zerotier-one",
  ]

  func outcome(isNewNode: Bool, _ facts: FactReader) -> ComparisonOutcome {
    var diagnostic = diagnostic
    guard blockedNodes == .everyNode || blockedNodes == .newNode && isNewNode else {
      diagnostic.severity = .warning
      return .unchanged(reason: diagnostic.summary, warning: diagnostic)
    }
    guard let fixKeywords, facts.mayChange(fixKeywords, on: host) else {
      return .refused(diagnostic)
    }
    diagnostic.remedy =
      "an earlier task may fix this: apply this plan, then run \(.apply)"
      + (diagnostic.remedy.map { ". If the problem remains, \($0)" } ?? "")
    return .deferred(diagnostic)
  }
}

extension FactReader {
  /// Returns whether an earlier task in the plan may change the part of a host that `keywords` identify.
  ///
  /// Any task run by Ansible qualifies, because it can change anything. A native task must match a keyword.
  func mayChange(_ keywords: [String], on host: HostName) -> Bool {
    let kinds = ["file", "package", "service", MemoryCgroup.kind]
    return !changing("task", on: host).isEmpty
      || kinds.flatMap { changing($0, on: host) }.contains {
        let name = $0.resource.address.name.lowercased()
        let unit: Substring = name.prefix { $0 != "@" }.replacing(".service", with: "")
        return keywords.contains { (keyword: String) -> Bool in
          keyword.hasPrefix("/")
            ? name.hasPrefix(keyword)
            : keyword.hasPrefix("*") ? unit.hasSuffix(keyword.dropFirst()) : unit == keyword
        }
      }
  }
}

/// The result of one preflight check, as a resource so that a plan can report several problems per node.
struct PreflightResult: Resource {
  let address: ResourceAddress
  let outcome: ComparisonOutcome

  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) -> ComparisonOutcome { outcome }

  /// The sort order of a node's results: refusals first, then deferrals, then warnings.
  var rank: Int {
    switch outcome {
    case .refused: 0
    case .deferred: 1
    case .unchanged, .change: 2
    }
  }
}

extension K3sNode {
  /// Creates a `HostProblem` for the node's own host.
  func problem(
    _ name: String, _ summary: String, reason: String, remedy: Remedy, fixedBy: [String],
    blocks: HostProblem.Scope = .newNode
  ) -> HostProblem {
    HostProblem(
      name: name, diagnostic: Diagnostic(summary, reason: reason, remedy: remedy, at: place),
      host: host, fixKeywords: fixedBy, blockedNodes: blocks)
  }
}
