package import HelixModel
package import HelixPlan
package import HelixSpec

/// The k3s configuration of a node as text that can be shared.
///
/// The host removes the values of secret keys. Of the rest, only the values of known k3s settings are kept, because a
/// misspelled key or a stray word may be a secret.
package enum RedactedNodeConfig {
  private static let hidden = InstalledRegistries.hidden

  package static func requests(_ role: K3sNodeRole) -> [FactRequest] {
    [
      InstalledConfig.fact.request, InstalledRegistries.fact.request,
      InstalledUnit.fact(role).request,
    ]
  }

  /// Returns one section for each file, and one for the unit's command line and variables.
  package static func text(
    of host: HostName, _ role: K3sNodeRole, in observation: Observation
  ) throws(Diagnostic) -> String {
    let config = try InstalledConfig.fact.value(in: observation, of: host)
    let registries = try InstalledRegistries.fact.value(in: observation, of: host)
    let unit = try InstalledUnit.fact(role).value(in: observation, of: host)
    var sections = [(K3sPaths.config, config.text.map(settings))]
    for (name, text) in config.dropIns.sorted(by: { $0.key < $1.key }) {
      sections.append(("\(K3sPaths.configDirectory)/\(name)", settings(text)))
    }
    sections.append((K3sPaths.registries, registries?.shown))
    sections.append(("\(unit.service ?? role.service).service", description(of: unit)))
    return sections.map { "# \($0.0)\n\($0.1 ?? "(absent)\n")" }.joined(separator: "\n")
  }

  /// Works line by line, because a bundle is most useful when the file is invalid.
  private static func settings(_ text: String) -> String {
    var isPublic = false
    var lines: [String] = []
    for line in text.split(separator: "\n") {
      if line.hasPrefix(" ") || line.hasPrefix("\t") || line.hasPrefix("-") {
        if isPublic { lines.append(String(line)) }
        continue
      }
      let key = line.prefix { $0 != ":" }.filter { !"\"' ".unicodeScalars.contains($0) }
      isPublic = Self.isPublic(key)
      let isKey = line.contains(": ") || line.hasSuffix(":")
      lines.append(isPublic ? String(line) : isKey ? "\(key): \(hidden)" : hidden)
    }
    return InstalledConfig.displayText(lines.map { $0 + "\n" }.joined())
  }

  /// Omits the text of the unit, whose other commands may contain anything.
  private static func description(of unit: InstalledUnit) -> String? {
    guard let program = unit.arguments.first else { return nil }
    var words = [program]
    var isValuePublic = false
    for word in unit.arguments.dropFirst() {
      let flag = word.prefix { $0 != "=" }
      if word.hasPrefix("-") {
        let name = String(flag.drop { $0 == "-" })
        let key = K3sCommandLine.aliases[name] ?? name
        let hasValue = word.contains("=")
        words.append(isPublic(key) || !hasValue ? word : "\(flag)=\(hidden)")
        isValuePublic = isPublic(key) && !hasValue && K3sFlags.type(of: key) != .flag
      } else {
        words.append(isValuePublic || K3sNodeRole(rawValue: word) != nil ? word : hidden)
        isValuePublic = false
      }
    }
    let variables = Set(unit.variables).union(unit.exported.keys).sorted().map { name in
      let value = isPublic(K3sCommandLine.variables[name] ?? "") ? unit.exported[name] : nil
      return "\(name)=\(value ?? hidden)\n"
    }
    return "ExecStart=\(words.joined(separator: " "))\n" + variables.joined()
  }

  private static func isPublic(_ key: String) -> Bool {
    K3sFlags.type(of: key) != nil
      && !ConfigRules.secretKeys.contains(String(key.dropLast { $0 == "+" }))
  }
}
