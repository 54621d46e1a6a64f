import HelixModel
package import HelixSpec

/// The arguments of `k3s server` or `k3s agent`, parsed as k3s parses them (pkg/cli/cmds; Go's flag package).
package struct K3sCommandLine: Sendable {
  /// The subcommand; nil if the words do not start a server or an agent.
  package private(set) var role: K3sNodeRole?
  /// Every value of every flag, in order, under the flag's long name.
  package private(set) var flags = K3sSettings()
  /// Words that belong to no flag; depending on its version, k3s ignores them or also all later flags.
  package private(set) var positionalArguments: [String] = []

  /// Parses the command of a unit, which starts with the path of k3s.
  ///
  /// `systemctl show` does not quote, so the words that follow a value are taken as parts of that value.
  init(command: [String]) {
    // A release file or a versioned copy is k3s too, but a script such as k3s-start.sh is not.
    let program = command.first?.split(separator: "/").last ?? ""
    guard program == "k3s" || program.hasPrefix("k3s-v1.") || program.hasPrefix("k3s-arm") else {
      return
    }
    var rest = command.dropFirst()
    while let (key, inline) = nextFlag(&rest) {
      var value = inline ?? (Self.takesValue(key, rest.first) ? rest.popFirst() ?? "" : "true")
      while role != nil, K3sFlags.type(of: key) != .flag, let next = rest.first,
        !next.hasPrefix("-")
      {
        value += " " + rest.removeFirst()
      }
      add(value, to: key)
    }
  }

  /// Parses the annotation `k3s.io/node-args`, in which k3s has split each `--name=value` into two words
  /// (pkg/nodeconfig/nodeconfig.go, `getNodeArgs`).
  init(annotation: [String]) {
    var rest = annotation[...]
    while let (key, inline) = nextFlag(&rest) {
      let isSubcommand = role == nil && rest.first.flatMap(K3sNodeRole.init(rawValue:)) != nil
      let hasValue = !isSubcommand && rest.first?.hasPrefix("-") == false
      var value =
        inline ?? (hasValue || Self.takesValue(key, rest.first) ? rest.popFirst() ?? "" : "true")
      // `--kubelet-arg --name=value` has become three words.
      if value.hasPrefix("-"), let next = rest.first, !next.hasPrefix("-") {
        value += "=" + rest.removeFirst()
      }
      add(value, to: key)
    }
  }

  private mutating func nextFlag(_ rest: inout ArraySlice<String>) -> (key: String, value: String?)?
  {
    while let word = rest.popFirst() {
      guard word.hasPrefix("-") else {
        if role == nil, positionalArguments.isEmpty, let found = K3sNodeRole(rawValue: word) {
          role = found
        } else {
          positionalArguments.append(word)
        }
        continue
      }
      let parts = word.drop { $0 == "-" }
        .split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
      return (K3sFlags.aliases[parts[0]] ?? parts[0], parts.dropFirst().first)
    }
    return nil
  }

  /// Returns whether a flag consumes the next word; an unknown flag does unless that word starts with a dash.
  private static func takesValue(_ key: String, _ next: String?) -> Bool {
    K3sFlags.type(of: key).map { $0 != .flag } ?? (next?.hasPrefix("-") == false)
  }

  private mutating func add(_ value: String, to key: String) {
    // Before the subcommand, `--data-dir` only selects where k3s extracts its binaries (cmd/k3s/main.go,
    // `findDataDir`): the subcommand's own flag resets the value (urfave/cli, `StringFlag.Apply`).
    guard role != nil || key != K3sDataDirectory.key else { return }
    flags.values[key, default: .list([])].words.append(.init(reported: value))
  }
}
