import HelixModel

extension PacketFilter {
  /// Reads the output of `iptables -S`; returns nil unless ufw or firewalld has loaded its rules.
  init?(iptables lines: [String], family: IPFamily) {
    let commands = lines.map(Self.splitArguments)
    let declared = Set(commands.filter { $0.first == "-N" }.compactMap(\.last))
    let manager: Manager
    if !declared.isDisjoint(with: ["ufw-user-input", "ufw6-user-input"]) {
      manager = .ufw
    } else if declared.contains("INPUT_direct") {
      manager = .firewalld
    } else {
      return nil
    }
    guard lines.last == "complete" else {
      self = .unreadable(manager, family: family)
      return
    }
    var chains: [String: [Rule]] = [:]
    for words in commands where words.count > 2 && words[0] == "-A" {
      guard let rule = Self.parseRule(words.dropFirst(2), chains: declared) else { continue }
      chains[words[1], default: []].append(rule)
    }
    self.init(
      manager: manager, family: family, chains: chains, baseChain: "INPUT",
      dropsByDefault: commands.contains(["-P", "INPUT", "DROP"]))
  }

  /// Splits a line at spaces, keeping quoted comments and log prefixes together.
  private static func splitArguments(_ line: String) -> [String] {
    var words = [""]
    var (isQuoted, isEscaped) = (false, false)
    for scalar in line.unicodeScalars {
      if scalar == " ", !isQuoted {
        words.append("")
        continue
      }
      if scalar == "\"", !isEscaped { isQuoted.toggle() }
      isEscaped = scalar == "\\" && !isEscaped
      words[words.count - 1].unicodeScalars.append(scalar)
    }
    return words
  }

  /// The iptables match extensions (`-m NAME`) that add no condition beyond their options.
  private static let optionOnlyMatchExtensions: Set = [
    "tcp", "udp", "multiport", "conntrack", "state", "addrtype", "comment",
  ]

  /// Parses an iptables rule, and returns nil if it cannot affect the verdict, as with a LOG rule.
  private static func parseRule(_ words: ArraySlice<String>, chains: Set<String>) -> Rule? {
    var words = words
    var conditions: [PacketCondition] = []
    while let word = words.popFirst() {
      let isNegated = word == "!"
      let option = isNegated ? words.popFirst() ?? "" : word
      if let field = field(option), let value = words.popFirst() {
        let patterns = value.split(separator: ",").map { item -> PacketCondition.Pattern in
          guard case .port = field else { return .init(first: String(item)) }
          let bounds = item.split(separator: ":").map(String.init)
          return .init(first: bounds.first ?? "", last: bounds.last)
        }
        conditions.append(PacketCondition(field, patterns, isNegated: isNegated))
      } else if option == "-j" || option == "-g", let target = words.first {
        let action: Action? =
          chains.contains(target)
          ? (option == "-j" ? .jump(target) : .goto(target)) : action(target)
        return action.map { Rule(conditions: conditions, action: $0) }
      } else if option == "--comment"
        || option == "-m" && optionOnlyMatchExtensions.contains(words.first ?? "")
      {
        _ = words.popFirst()
      } else {
        conditions.append(.unknown)
      }
    }
    return nil
  }

  private static func field(_ option: String) -> PacketCondition.Field? {
    switch option {
    case "-s": .source
    case "-d": .destination
    case "-p": .transport
    case "-i": .interface
    case "--dport", "--dports": .port
    case "--ctstate", "--state": .constant("new")
    case "--dst-type": .constant("local")
    default: nil
    }
  }

  private static func action(_ target: String) -> Action? {
    switch target {
    case "ACCEPT": .accept
    case "DROP", "REJECT": .drop
    case "RETURN": .return
    case "LOG", "NFLOG", "MARK", "CONNMARK", "AUDIT", "SET", "TCPMSS": nil
    default: .unknown
    }
  }
}
