import HelixModel

/// One condition of a firewall rule.
struct PacketCondition: Sendable {
  enum Field {
    case source, destination, port, transport, interface, family
    /// A property that is the same for every `Packet`, such as the connection state `new`.
    case constant(String)
  }

  /// A value to match (name, number, address or network), or a range if `last` is set.
  struct Pattern: Sendable {
    var first: String
    var last: String?
  }

  /// Returns whether a packet matches, or nil if the condition cannot be evaluated.
  let evaluate: @Sendable (Packet) -> Bool?
  let isPortCondition: Bool

  static let unknown = PacketCondition(evaluate: { _ in nil }, isPortCondition: false)
}

extension PacketCondition {
  /// Creates a condition that tests whether a field matches any of the patterns, optionally negated.
  init(_ field: Field, _ patterns: [Pattern], isNegated: Bool = false) {
    let test = Self.predicate(field, patterns)
    evaluate = { packet in test(packet).map { $0 != isNegated } }
    if case .port = field { isPortCondition = true } else { isPortCondition = false }
  }

  private static func predicate(_ field: Field, _ patterns: [Pattern])
    -> @Sendable (Packet) -> Bool?
  {
    let names = patterns.map { $0.first.lowercased() }
    switch field {
    case .source:
      guard let contains = addressPredicate(patterns) else { return unknown.evaluate }
      return { $0.source.map(contains) }
    case .destination:
      guard let contains = addressPredicate(patterns) else { return unknown.evaluate }
      return { packet in
        guard let expected = packet.destinations.first else { return nil }
        if contains(expected) { return true }
        return packet.destinations.contains(where: contains) ? nil : false
      }
    case .port:
      let ranges = patterns.compactMap { pattern in
        Int(pattern.first).flatMap { first in Int(pattern.last ?? pattern.first).map { (first, $0) }
        }
      }
      guard ranges.count == patterns.count else { return unknown.evaluate }
      return { packet in
        guard let port = packet.port.number else { return false }
        return ranges.contains { $0.0 <= port && port <= $0.1 }
      }
    case .transport:
      guard patterns.allSatisfy({ $0.last == nil }) else { return unknown.evaluate }
      let matching = NetworkPort.Transport.allCases.filter {
        names.contains($0.rawValue) || names.contains("\($0.number)")
      }
      return { matching.contains($0.port.transport) }
    case .interface: return { matches(interface: $0.interface, patterns.map(\.first)) }
    case .family:
      let matching = IPFamily.allCases.filter { names.contains($0.rawValue.lowercased()) }
      return { matching.contains($0.family) }
    case .constant(let value):
      let result = names.contains(value)
      return { _ in result }
    }
  }

  /// Returns whether an interface matches any name, treating a final `+` (iptables) or `*` (nftables) as a wildcard.
  private static func matches(interface: String?, _ names: [String]) -> Bool? {
    guard let interface else { return names == ["lo"] ? false : nil }
    return names.contains { name in
      name.hasSuffix("+") || name.hasSuffix("*")
        ? interface.hasPrefix(String(name.dropLast())) : interface == name
    }
  }

  /// Returns nil if a pattern is not an address, a network or a range of addresses.
  private static func addressPredicate(_ patterns: [Pattern]) -> (@Sendable (IPAddress) -> Bool)? {
    let networks = patterns.filter { $0.last == nil }.compactMap {
      CIDR(addressOrNetwork: $0.first)
    }
    let ranges = patterns.compactMap { pattern -> (first: [UInt8], last: [UInt8])? in
      guard let first = IPAddress(pattern.first), let last = IPAddress(pattern.last ?? "") else {
        return nil
      }
      return (first.bytes, last.bytes)
    }
    guard networks.count + ranges.count == patterns.count else { return nil }
    return { address in
      networks.contains { $0.contains(address) }
        || ranges.contains {
          !address.bytes.lexicographicallyPrecedes($0.first)
            && !$0.last.lexicographicallyPrecedes(address.bytes)
        }
    }
  }
}
