import HelixModel

/// Reads the input chains of a table from `nft -j list table` (libnftables-json(5)).
struct NFTable {
  private let family: String
  private let name: String
  /// The objects of the table; nil if the output is incomplete.
  private let objects: [Mapping]?

  /// Parses the JSON listing of a table.
  ///
  /// `sets` contains separate listings of the sets and maps. These take precedence, because they include the elements.
  init(family: String, name: String, json: String, sets: [String]) {
    self.family = family
    self.name = name
    let listed = sets.flatMap { Self.objects(in: $0) ?? [] }
    objects = Self.objects(in: json).map { listed + $0 }
  }

  private static func objects(in json: String) -> [Mapping]? {
    (try? JSONReader.read(json))?.mapping?["nftables"]?.list?.compactMap(\.mapping)
  }

  var filters: [PacketFilter] {
    let ipFamily: IPFamily? = ["ip": .ipv4, "ip6": .ipv6][family]
    guard objects != nil else { return [.unreadable(manager(of: "input"), family: ipFamily)] }
    let flags = objectsOfType("table").first?["flags"].flatMap(patterns) ?? []
    guard !flags.contains(where: { $0.first == "dormant" }) else { return [] }
    var chains: [String: [PacketFilter.Rule]] = [:]
    for rule in objectsOfType("rule") {
      chains[rule["chain"]?.text ?? "", default: []] += rules(rule["expr"]?.list ?? [])
    }
    return objectsOfType("chain").compactMap { chain in
      guard chain["hook"]?.text == "input", chain["type"]?.text == "filter",
        let base = chain["name"]?.text
      else { return nil }
      return PacketFilter(
        manager: manager(of: base), family: ipFamily, chains: chains, baseChain: base,
        dropsByDefault: chain["policy"]?.text == "drop")
    }
  }

  private func manager(of chain: String) -> PacketFilter.Manager {
    name == "firewalld" ? .firewalld : .nftables(chain: [family, name, chain])
  }

  private func objectsOfType(_ type: String) -> [Mapping] {
    (objects ?? []).compactMap { $0[type]?.mapping }
  }

  /// Converts the statements of an nftables rule to filter rules.
  ///
  /// A verdict map produces one rule per element. Statements without a verdict produce no rules.
  private func rules(_ statements: [YAMLNode]) -> [PacketFilter.Rule] {
    var found: [PacketCondition] = []
    for statement in statements {
      if let action = action(statement) { return [.init(conditions: found, action: action)] }
      guard let entry = statement.mapping?.entries.first else { continue }
      let body = entry.value.mapping
      switch entry.key {
      case "counter", "log": break
      case "match": found += conditions(body?["left"], body?["op"]?.text, body?["right"])
      case "vmap":
        guard let pairs = body?["data"].flatMap(elements) else {
          return [.init(conditions: found, action: .unknown)]
        }
        return pairs.compactMap { pair in
          pair.list?.last.flatMap(action).map {
            .init(conditions: found + conditions(body?["key"], "==", pair.list?.first), action: $0)
          }
        }
      default: found.append(.unknown)
      }
    }
    return []
  }

  private func action(_ statement: YAMLNode) -> PacketFilter.Action? {
    guard let entry = statement.mapping?.entries.first else { return nil }
    let target = entry.value.mapping?["target"]?.text
    return switch entry.key {
    case "accept": .accept
    case "drop", "reject": .drop
    case "return": .return
    case "jump": target.map { .jump($0) } ?? .unknown
    case "goto": target.map { .goto($0) } ?? .unknown
    case "queue", "xt", "synproxy": .unknown
    default: nil
    }
  }

  private func conditions(_ left: YAMLNode?, _ operation: String?, _ right: YAMLNode?)
    -> [PacketCondition]
  {
    guard let entry = left?.mapping?.entries.first else { return [.unknown] }
    let words = ["protocol", "field", "key"].compactMap { entry.value.mapping?[$0]?.text }
    let implied = entry.key == "payload" ? words.prefix(1).compactMap(Self.impliedCondition) : []
    guard let field = Self.field(([entry.key] + words).joined(separator: " ")),
      ["==", "!=", "in"].contains(operation), let patterns = right.flatMap(patterns)
    else { return implied + [.unknown] }
    return implied + [PacketCondition(field, patterns, isNegated: operation == "!=")]
  }

  /// Returns the condition implied by matching a protocol header, such as "is TCP" for `tcp dport`.
  private static func impliedCondition(_ header: String) -> PacketCondition? {
    switch header {
    case "ip": PacketCondition(.family, [.init(first: "ipv4")])
    case "ip6": PacketCondition(.family, [.init(first: "ipv6")])
    case "tcp", "udp", "icmp", "icmpv6", "igmp", "sctp", "dccp", "udplite", "esp", "ah":
      PacketCondition(.transport, [.init(first: header)])
    default: nil
    }
  }

  private static func field(_ expression: String) -> PacketCondition.Field? {
    switch expression {
    case "payload ip saddr", "payload ip6 saddr": .source
    case "payload ip daddr", "payload ip6 daddr": .destination
    case "payload tcp dport", "payload udp dport", "payload th dport": .port
    case "payload ip protocol", "payload ip6 nexthdr", "meta l4proto": .transport
    case "meta iif", "meta iifname": .interface
    case "meta nfproto": .family
    case "meta pkttype": .constant("host")
    case "ct state": .constant("new")
    // Assume that no connection tracking status flags are set, because only NAT or earlier packets set them.
    case "ct status": .constant("")
    default: nil
    }
  }

  /// Returns the elements of a list, set or map, or nil if they are missing from the nft output.
  private func elements(_ node: YAMLNode) -> [YAMLNode]? {
    if let text = node.text, text.hasPrefix("@") {
      return (objectsOfType("set") + objectsOfType("map")).first {
        $0["name"]?.text == String(text.dropFirst())
      }?[
        "elem"]?.list
    }
    return node.list ?? node.mapping?["set"]?.list
  }

  private func patterns(_ node: YAMLNode) -> [PacketCondition.Pattern]? {
    if let elements = elements(node) {
      let found = elements.compactMap(patterns)
      return found.count == elements.count ? Array(found.joined()) : nil
    }
    if let value = node.mapping?["elem"]?.mapping?["val"] { return patterns(value) }
    if let prefix = node.mapping?["prefix"]?.mapping, let address = prefix["addr"]?.text,
      let length = prefix["len"].flatMap(Self.scalar)
    {
      return [.init(first: "\(address)/\(length)")]
    }
    if let bounds = node.mapping?["range"]?.list?.compactMap(Self.scalar), bounds.count == 2 {
      return [.init(first: bounds[0], last: bounds[1])]
    }
    return Self.scalar(node).flatMap { $0.hasPrefix("@") ? nil : [.init(first: $0)] }
  }

  private static func scalar(_ node: YAMLNode) -> String? {
    if case .integer(let number) = node.value { "\(number)" } else { node.text }
  }
}
