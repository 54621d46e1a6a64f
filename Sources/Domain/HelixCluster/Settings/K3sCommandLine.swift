import HelixModel
package import HelixSpec

/// The arguments of `k3s server` or `k3s agent`, parsed as k3s parses them (pkg/cli/cmds; Go's flag package).
package struct K3sCommandLine: Sendable {
  /// The subcommand, or nil if the command is neither `k3s server` nor `k3s agent`.
  package private(set) var role: K3sNodeRole?
  /// The values of each flag in command-line order, keyed by the flag's long name.
  package private(set) var flags = K3sSettings()
  /// The arguments that do not belong to a flag.
  ///
  /// k3s ignores them. Some versions also ignore all flags that follow them.
  package private(set) var positionalArguments: [String] = []

  /// Parses a unit's start command, including the leading path of the k3s binary.
  ///
  /// `systemctl show` does not quote arguments, so extra words after a flag's value are joined to the value.
  init(command: [String]) {
    // Accept binary names such as k3s-arm64 and k3s-v1.31, but not scripts such as k3s-start.sh.
    let program = command.first?.split(separator: "/").last ?? ""
    guard program == "k3s" || program.hasPrefix("k3s-v1.") || program.hasPrefix("k3s-arm") else {
      return
    }
    var rest = command.dropFirst()
    while let (key, inline) = parseNextFlag(&rest) {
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
    while let (key, inline) = parseNextFlag(&rest) {
      let isSubcommand = role == nil && rest.first.flatMap(K3sNodeRole.init(rawValue:)) != nil
      let hasValue = !isSubcommand && rest.first?.hasPrefix("-") == false
      var value =
        inline ?? (hasValue || Self.takesValue(key, rest.first) ? rest.popFirst() ?? "" : "true")
      // Rejoin the value of `--kubelet-arg --name=value`, which k3s also splits at the equals sign.
      if value.hasPrefix("-"), let next = rest.first, !next.hasPrefix("-") {
        value += "=" + rest.removeFirst()
      }
      add(value, to: key)
    }
  }

  private mutating func parseNextFlag(_ rest: inout ArraySlice<String>) -> (
    key: String, value: String?
  )? {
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

  /// Returns whether a flag takes the next word as its value.
  ///
  /// An unknown flag is assumed to take a value unless the next word starts with a dash.
  private static func takesValue(_ key: String, _ next: String?) -> Bool {
    K3sFlags.type(of: key).map { $0 != .flag } ?? (next?.hasPrefix("-") == false)
  }

  private mutating func add(_ value: String, to key: String) {
    // Ignore `--data-dir` before the subcommand. There it only sets where k3s extracts its binaries (cmd/k3s/main.go,
    // `findDataDir`), because the subcommand resets the value (urfave/cli, `StringFlag.Apply`).
    guard role != nil || key != K3sDataDirectory.key else { return }
    flags.values[key, default: .list([])].words.append(.init(reported: value))
  }
}
