import HelixModel
import HelixPlan

/// The state of the virtual IP as seen from one server.
struct VirtualIPState: Sendable, Hashable {
  /// Whether helix-infra may write keepalived.conf.
  enum Ownership: String {
    case managed
    /// helix-infra wrote the file for this address, and the user has added to it.
    case edited
    case unmanaged
  }

  /// The server's own address in the network of the virtual IP.
  var sourceAddress = ""
  var interface = ""
  /// Whether the virtual IP is behind a router.
  var isBehindRouter = false
  var hasVirtualIP = false
  /// Whether another machine responds for the virtual IP.
  var isInUseElsewhere = false
  /// Whether keepalived is running.
  var isActive = false
  var ownership: Ownership = .managed
  /// The text of keepalived.conf; empty unless it is managed.
  var config = ""
  var healthCheckScript = ""
  /// Whether keepalived or curl is missing, and no package manager can install it.
  var cannotInstallPackages = false
  var missingPackages: [String] = []

  /// The addresses to which keepalived sends its advertisements.
  var peers: [String] {
    config.firstMatch(of: /unicast_peer \{([^}]*)\}/)?.1.split(whereSeparator: \.isWhitespace)
      .map(String.init) ?? []
  }

  /// Whether keepalived runs with an empty peer list, which makes it use multicast.
  var usesMulticast: Bool { isActive && config.contains(/unicast_peer \{\s*\}/) }

  /// Returns the VRRP router ID that keepalived.conf has for the virtual IP, if it is valid (keepalived.conf(5)).
  func routerID(of virtualIP: String) -> Int? {
    guard config.contains(" \(virtualIP) dev ") else { return nil }
    let id: Int? = config.firstMatch(of: /virtual_router_id (\d+)/).flatMap { Int($0.1) }
    return id.flatMap { (1...255).contains($0) ? $0 : nil }
  }

  /// Returns whether keepalived already runs for the virtual IP.
  func manages(_ virtualIP: String) -> Bool {
    isActive && (ownership == .edited || config.contains(" \(virtualIP) dev "))
  }

  /// Returns whether the virtual IP is the only address of its interface, or the address that peers use.
  func dependsOn(_ virtualIP: String) -> Bool {
    hasVirtualIP && (sourceAddress.isEmpty || config.contains("unicast_src_ip \(virtualIP)\n"))
  }

  static func fact(_ address: String) -> Fact<VirtualIPState> {
    Fact<VirtualIPState>(
      "shared-address:\(address)",
      command: .vipHolder(address: address),
      parse: { (answer) throws(Diagnostic) in
        let lines = FactLines(answer.output)
        func text(_ word: String) -> String { lines.all(word).map { "\($0)\n" }.joined() }
        guard lines.has("whole") else {
          throw Diagnostic("cannot read the state of virtual IP \(address)")
        }
        return VirtualIPState(
          sourceAddress: lines["source"] ?? "", interface: lines["interface"] ?? "",
          isBehindRouter: lines.has("elsewhere"), hasVirtualIP: lines.has("holds"),
          isInUseElsewhere: lines.has("answered"), isActive: lines.has("active"),
          ownership: lines["ownership"].flatMap(Ownership.init) ?? .managed,
          config: text("config"), healthCheckScript: text("check"),
          cannotInstallPackages: lines.has("uninstallable"),
          missingPackages: lines.all("missing"))
      },
      // The current holder is omitted, because it can change at any time and does not affect a plan.
      summary: {
        "\($0.sourceAddress) \($0.interface) \($0.isActive) \(shortDigest($0.config + $0.healthCheckScript))"
          + ($0.ownership == .managed ? "" : " \($0.ownership.rawValue)")
      })
  }
}
