import HelixModel

/// The first packet of a new inbound connection, with nil for unknown properties.
struct Packet: Sendable {
  var family: IPFamily
  var source: IPAddress?
  /// The possible destination addresses, most likely first.
  var destinations: [IPAddress]
  var interface: String?
  var port: NetworkPort
}

/// A transport protocol and port number, where the number is nil for VRRP.
struct NetworkPort: Sendable, Hashable, CustomStringConvertible {
  enum Transport: String, Sendable, CaseIterable {
    case tcp, udp, vrrp

    /// The IP protocol number.
    var number: Int {
      switch self {
      case .tcp: 6
      case .udp: 17
      case .vrrp: 112
      }
    }
  }

  var transport: Transport
  var number: Int?

  static func tcp(_ number: Int) -> NetworkPort { NetworkPort(transport: .tcp, number: number) }
  static func udp(_ number: Int) -> NetworkPort { NetworkPort(transport: .udp, number: number) }
  static let vrrp = NetworkPort(transport: .vrrp, number: nil)

  var description: String { number.map { "\($0)/\(transport.rawValue)" } ?? "VRRP" }
}

/// A base chain attached to the kernel's input hook.
///
/// A packet is delivered only if every base chain accepts it.
struct PacketFilter: Sendable {
  /// The firewall tool that manages the rules.
  enum Manager: Sendable, Hashable {
    case ufw, firewalld
    /// Plain nftables, where `chain` holds the family, table and chain name.
    case nftables(chain: [String])

    var name: String {
      switch self {
      case .ufw: "ufw"
      case .firewalld: "firewalld"
      case .nftables: "nftables"
      }
    }
  }

  enum Action: Sendable {
    case accept, drop, `return`
    case jump(String)
    case goto(String)
    /// An action that may either accept or drop the packet.
    case unknown
  }

  struct Rule: Sendable {
    var conditions: [PacketCondition] = []
    var action: Action
  }

  /// The possible verdicts for a packet, given that some conditions cannot be evaluated.
  struct Trace {
    var mayAccept = false
    var mayDrop = false
    /// The chains that the packet may enter, in order.
    var chains: [String] = []
  }

  var manager: Manager
  /// The IP family that the filter applies to; nil for both.
  var family: IPFamily?
  var chains: [String: [Rule]]
  var baseChain: String
  var dropsByDefault: Bool

  /// Returns a placeholder for a filter whose rules could not be read.
  static func unreadable(_ manager: Manager, family: IPFamily? = nil) -> PacketFilter {
    PacketFilter(
      manager: manager, family: family, chains: ["": [Rule(action: .unknown)]], baseChain: "",
      dropsByDefault: false)
  }

  func trace(_ packet: Packet) -> Trace {
    var trace = Trace()
    guard family == nil || family == packet.family else { return Trace(mayAccept: true) }
    if evaluateChain(baseChain, packet, &trace) {
      if dropsByDefault { trace.mayDrop = true } else { trace.mayAccept = true }
    }
    return trace
  }

  /// Evaluates a chain, and returns whether the packet may return to the calling chain.
  ///
  /// The recursion terminates because the kernel rejects loops.
  private func evaluateChain(_ chain: String, _ packet: Packet, _ trace: inout Trace) -> Bool {
    trace.chains.append(chain)
    var mayReturn = false
    for rule in chains[chain] ?? [] {
      let matches = rule.matches(packet)
      guard matches != false else { continue }
      switch rule.action {
      case .accept: trace.mayAccept = true
      case .drop:
        // Ignore DROP rules that cannot be evaluated, unless they test the port.
        // They are usually blocklists or sanity checks.
        if matches == true || rule.conditions.contains(where: \.isPortCondition) {
          trace.mayDrop = true
        }
      case .return: mayReturn = true
      case .jump(let target): if evaluateChain(target, packet, &trace) { continue }
      case .goto(let target): if evaluateChain(target, packet, &trace) { mayReturn = true }
      case .unknown: (trace.mayAccept, trace.mayDrop) = (true, true)
      }
      if matches == true { return mayReturn }
    }
    return true
  }
}

extension PacketFilter.Rule {
  /// Returns whether the rule matches a packet, or nil if the result cannot be determined.
  fileprivate func matches(_ packet: Packet) -> Bool? {
    var result: Bool? = true
    for condition in conditions {
      let holds = condition.evaluate(packet)
      if holds == false { return false }
      if holds == nil { result = nil }
    }
    return result
  }
}
