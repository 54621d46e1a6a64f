package import HelixModel

/// Looks up the flags of k3s, which are the keys of its config.yaml.
package enum K3sFlags {
  /// Returns the flag for a config key, ignoring a `+` (append) suffix; nil if the flag is unknown.
  package static subscript(key: String) -> K3sFlag? {
    byName[key.hasSuffix("+") ? String(key.dropLast()) : key]
  }

  package static func type(of key: String) -> K3sFlag.ValueType? { self[key]?.type }

  /// Returns the sorted names of the flags that meet a condition.
  package static func names(where condition: (K3sFlag) -> Bool) -> [String] {
    all.filter(condition).map(\.name)
  }

  /// Maps each short flag name to the full flag name.
  package static let aliases: [String: String] = names(by: \.alias)
  /// Maps each environment variable to the name of its flag.
  package static let variables: [String: String] = names(by: \.variable)

  private static let byName: [String: K3sFlag] = Dictionary(
    uniqueKeysWithValues: all.map { ($0.name, $0) })

  private static func names(by key: (K3sFlag) -> String?) -> [String: String] {
    Dictionary(uniqueKeysWithValues: all.compactMap { flag in key(flag).map { ($0, flag.name) } })
  }

  /// Returns the first k3s version after `release` that supports a flag.
  ///
  /// The result is nil if `release` already supports the flag, or if the flag is unknown.
  package static func firstRelease(
    with flag: String, after release: K3sVersion, onAgents: Bool
  ) -> String? {
    guard
      let firsts = onAgents
        ? self[flag]?.firstSupportedAgentPatches : self[flag]?.firstSupportedPatches,
      release.minor >= 28, release.minor - 28 < firsts.count
    else { return nil }
    let rest = firsts.enumerated().dropFirst(release.minor - 28)
    if let first = rest.first?.element, release.patch >= first { return nil }
    let next = rest.first { $0.element != nil } ?? (offset: firsts.count, element: 0)
    return "v1.\(28 + next.offset).\(next.element ?? 0)"
  }

  /// The newest patch version that the flag table covers, for v1.28 and each following minor version.
  static let lastPatches: [Int] = [15, 15, 14, 14, 13, 13, 13, 10, 6, 2]

  /// The newest k3s minor version that the flag table covers.
  package static let lastMinor: Int = 27 + lastPatches.count

  /// Returns whether a version may have flags that the table lacks; k3s also adds flags in patch versions.
  package static func isNewerThanTable(_ release: K3sVersion) -> Bool {
    release.minor > lastMinor
      || release.minor >= 28 && release.patch > lastPatches[release.minor - 28]
  }

  /// The packaged components that `disable` accepts; `gateway-api-crd` came with v1.37.0 (k3s issue 14564).
  package static let components = [
    "coredns", "gateway-api-crd", "local-storage", "metrics-server", "runtimes", "servicelb",
    "traefik",
  ]

  package static let flannelBackends = ["host-gw", "none", "vxlan", "wireguard-native"]

  /// Converts the decimal form of a common file mode back to octal, such as `420` to `0644`.
  ///
  /// Returns nil for any other text.
  package static func mode(convertedTo text: String) -> String? {
    let common = [0o400, 0o440, 0o444, 0o600, 0o640, 0o644, 0o660, 0o664, 0o666]
    return common.first { String($0) == text }.map { "0" + String($0, radix: 8) }
  }
}
