package import HelixModel

/// Looks up the flags of k3s, which are the keys of its config.yaml.
package enum K3sFlags {
  /// Returns the flag for a key, with or without the `+` suffix that appends; nil for an unknown one.
  package static subscript(key: String) -> K3sFlag? {
    byName[key.hasSuffix("+") ? String(key.dropLast()) : key]
  }

  package static func type(of key: String) -> K3sFlag.ValueType? { self[key]?.type }

  /// Returns the sorted names of the flags that meet a condition.
  package static func names(where condition: (K3sFlag) -> Bool) -> [String] {
    all.filter(condition).map(\.name)
  }

  /// The names of flags by their short names.
  package static let aliases: [String: String] = names(by: \.alias)
  /// The names of flags by their environment variables.
  package static let variables: [String: String] = names(by: \.variable)

  private static let byName: [String: K3sFlag] = Dictionary(
    uniqueKeysWithValues: all.map { ($0.name, $0) })

  private static func names(by key: (K3sFlag) -> String?) -> [String: String] {
    Dictionary(uniqueKeysWithValues: all.compactMap { flag in key(flag).map { ($0, flag.name) } })
  }

  /// Returns the first version that supports a listed flag, or nil if the given version already does.
  package static func firstRelease(
    with flag: String, after release: K3sVersion, onAgents: Bool
  ) -> String? {
    guard let firsts = onAgents ? self[flag]?.sinceOnAgents : self[flag]?.since,
      release.minor >= 28, release.minor - 28 < firsts.count
    else { return nil }
    let rest = firsts.enumerated().dropFirst(release.minor - 28)
    if let first = rest.first?.element, release.patch >= first { return nil }
    let next = rest.first { $0.element != nil } ?? (offset: firsts.count, element: 0)
    return "v1.\(28 + next.offset).\(next.element ?? 0)"
  }

  /// The newest minor version that the table covers; a later one may have more flags.
  package static let lastMinor = 37

  /// The packaged components that `disable` accepts; `gateway-api-crd` came with v1.37.0 (k3s issue 14564).
  package static let components = [
    "coredns", "gateway-api-crd", "local-storage", "metrics-server", "runtimes", "servicelb",
    "traefik",
  ]

  package static let flannelBackends = ["host-gw", "none", "vxlan", "wireguard-native"]

  /// Returns the common file mode, in octal, whose decimal value is the given text; nil if there is none.
  package static func mode(convertedTo text: String) -> String? {
    let common = [0o400, 0o440, 0o444, 0o600, 0o640, 0o644, 0o660, 0o664, 0o666]
    return common.first { String($0) == text }.map { "0" + String($0, radix: 8) }
  }
}
