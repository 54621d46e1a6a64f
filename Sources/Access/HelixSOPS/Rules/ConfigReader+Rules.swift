internal import HelixModel
internal import HelixRE2
internal import HelixYAML

extension SOPSConfigReader {
  /// The creation rule fields that list master keys, paired with the key type of each field.
  private static let ungroupedKeyFields = [
    ("age", "age"), ("pgp", "pgp"), ("kms", "kms"), ("gcp_kms", "gcp_kms"), ("hckms", "hckms"),
    ("azure_keyvault", "azure_kv"), ("hc_vault_transit_uri", "hc_vault"),
  ]

  private static let knownFields =
    ungroupedKeyFields.map(\.0) + SelectionRule.Kind.allCases.map(\.rawValue) + [
      "path_regex", "aws_profile", "key_groups", "shamir_threshold", "mac_only_encrypted",
    ]

  mutating func parseRule(_ node: YAMLNode, number: Int) -> CreationRule? {
    guard let fields = parseFields(node, of: "a rule") else { return nil }
    for field in fields where !Self.knownFields.contains(field.key) {
      warn(
        "\"\(field.key)\" has no effect", reason: "SOPS ignores unknown keys in a creation rule",
        remedy: nearestName(to: field.key, among: Self.knownFields).map {
          "did you mean \"\($0)\"?"
        }
          ?? "remove it, or move it to the top level of the file", at: field.place)
    }
    let keys = parseKeyGroups(of: fields)
    var pattern: RE2Pattern?
    var threshold: Int?
    var macOnlyEncrypted = false
    for field in fields {
      switch field.key {
      case "path_regex": pattern = parsePathPattern(field)
      case "shamir_threshold": threshold = parseShamirThreshold(field, groups: keys.groups.count)
      case "mac_only_encrypted": macOnlyEncrypted = parseBoolean(field) ?? false
      default: break
      }
    }
    return CreationRule(
      number: number, location: node.location, pathPattern: pattern, keyGroups: keys.groups,
      keyLocations: keys.keyLocations, shamirThreshold: threshold,
      selection: parseSelectionRule(in: fields),
      macOnlyEncrypted: macOnlyEncrypted)
  }

  private mutating func parsePathPattern(_ field: Field) -> RE2Pattern? {
    guard let text = parseString(field) else { return nil }
    do {
      return try RE2Pattern(text)
    } catch {
      addError(
        error.diagnostic(
          in: field.key, effect: "SOPS fails for every file that no earlier rule matches",
          at: field.value.location))
      return nil
    }
  }

  private mutating func parseSelectionRule(in fields: [Field]) -> SelectionRule? {
    var found: [(field: Field, rule: SelectionRule)] = []
    for field in fields {
      guard let kind = SelectionRule.Kind(rawValue: field.key), let text = parseString(field) else {
        continue
      }
      let rule = SelectionRule(kind, text)
      found.append((field, rule))
      do { _ = try ValueSelection(rule) } catch {
        addError(
          error.diagnostic(
            in: field.key, effect: rule.invalidPatternEffect, at: field.value.location))
      }
    }
    for other in found.dropFirst() {
      addError(
        "\"\(other.field.key)\" cannot be used with \"\(found[0].field.key)\"",
        reason: "only one setting can select the values to encrypt", remedy: "remove one of them",
        at: other.field.place)
    }
    return found.first?.rule
  }

  private mutating func parseShamirThreshold(_ field: Field, groups: Int) -> Int? {
    guard let number = parseInteger(field), number > 0 else { return nil }
    guard groups > 1 else {
      warn(
        "\"shamir_threshold\" has no effect", reason: "the rule has only one key group",
        remedy: "define at least two key_groups, or remove it", at: field.place)
      return number
    }
    if number < 2 || number > groups {
      addError(
        "invalid shamir_threshold \(number) for \(groups) key groups",
        reason:
          "the data key has one share per group, so the threshold must be between 2 and the number of groups",
        remedy: groups == 2 ? "set it to 2" : "set it to a number from 2 to \(groups)",
        at: field.value)
    }
    return number
  }
}

// MARK: - Keys

/// The key groups of a rule, and the source location of each key.
struct RuleKeys {
  var groups: [KeyGroup] = []
  var keyLocations: [MasterKey: SourceLocation] = [:]

  /// Adds a group, removing duplicate keys.
  fileprivate mutating func add(_ keys: [Located<MasterKey>]) {
    var seen: Set<MasterKey> = []
    groups.append(KeyGroup(keys.map(\.value).filter { seen.insert($0).inserted }))
    for key in keys where keyLocations[key.value] == nil { keyLocations[key.value] = key.location }
  }
}

extension SOPSConfigReader {
  private static let maxGroupDepth = 50
  private static let keyGroupFieldNames = [
    "merge", "age", "pgp", "kms", "gcp_kms", "hckms", "azure_keyvault", "hc_vault",
  ]

  fileprivate mutating func parseKeyGroups(of fields: [Field]) -> RuleKeys {
    var keys = RuleKeys()
    let flat = fields.filter { field in Self.ungroupedKeyFields.contains { $0.0 == field.key } }
    if let field = fields.first(where: { $0.key == "key_groups" }), field.value.value != .null {
      guard let groups = field.value.list else {
        addError(
          "key_groups must be a list of groups", remedy: "start each group with \"- \"",
          at: field.value)
        return keys
      }
      for group in groups { keys.add(parseKeyGroup(group, depth: 0)) }
      if !groups.isEmpty {
        warnAboutUngroupedKeys(flat)
        return keys
      }
    }
    var ruleKeys: [Located<MasterKey>] = []
    for (name, kind) in Self.ungroupedKeyFields {
      for field in flat where field.key == name {
        let isList = name == "hckms"
        ruleKeys += parseKeyIdentifiers(field, onlyList: isList).compactMap {
          parseMasterKey($0, kind: kind)
        }
      }
    }
    keys.add(ruleKeys)
    return keys
  }

  private mutating func warnAboutUngroupedKeys(_ flat: [Field]) {
    for field in flat where field.value.value != .null {
      warn(
        "\"\(field.key)\" is ignored when \"key_groups\" is set",
        reason: "SOPS uses only the keys in the groups",
        remedy: "move its keys into a group, or remove it", at: field.place)
    }
  }

  private mutating func parseKeyGroup(_ node: YAMLNode, depth: Int) -> [Located<MasterKey>] {
    guard depth < Self.maxGroupDepth else {
      addError(
        "key group merges are nested too deeply", remedy: "merge the groups without nesting",
        at: node)
      return []
    }
    guard let fields = parseFields(node, of: "a key group") else { return [] }
    for field in fields where !Self.keyGroupFieldNames.contains(field.key) {
      warn(
        "\"\(field.key)\" has no effect", reason: "SOPS ignores unknown keys in a key group",
        remedy: nearestName(to: field.key, among: Self.keyGroupFieldNames).map {
          "did you mean \"\($0)\"?"
        }
          ?? "remove it", at: field.place)
    }
    // Use the order in which SOPS writes the keys to the file.
    return Self.keyGroupFieldNames.flatMap { name in
      fields.filter { $0.key == name }.flatMap { field in
        name == "merge" ? parseMergedKeys(field, depth: depth) : parseGroupField(field)
      }
    }
  }

  private mutating func parseMergedKeys(_ field: Field, depth: Int) -> [Located<MasterKey>] {
    if field.value.value == .null { return [] }
    guard let groups = field.value.list else {
      addError(
        "\"merge\" must be a list of groups", remedy: "start each group with \"- \"",
        at: field.value)
      return []
    }
    return groups.flatMap { parseKeyGroup($0, depth: depth + 1) }
  }

  private mutating func parseGroupField(_ field: Field) -> [Located<MasterKey>] {
    switch field.key {
    case "kms": parseRemoteKeys(field, kind: "kms", parts: ["arn"])
    case "gcp_kms": parseRemoteKeys(field, kind: "gcp_kms", parts: ["resource_id"])
    case "hckms": parseRemoteKeys(field, kind: "hckms", parts: ["key_id"])
    case "azure_keyvault":
      parseRemoteKeys(field, kind: "azure_kv", parts: ["vaultUrl", "key", "version"])
    default:
      parseKeyIdentifiers(field, onlyList: true).compactMap { parseMasterKey($0, kind: field.key) }
    }
  }

  /// Parses remote keys written as mappings.
  ///
  /// The fields listed in `parts` are joined to form the key's name in the file metadata.
  private mutating func parseRemoteKeys(
    _ field: Field, kind: String, parts: [String]
  ) -> [Located<MasterKey>] {
    if field.value.value == .null { return [] }
    guard let list = field.value.list else {
      addError(
        "in a key group, \"\(field.key)\" must be a list", remedy: "start each key with \"- \"",
        at: field.value)
      return []
    }
    return list.compactMap { node in
      guard let fields = parseFields(node, of: "each \(field.key) entry") else { return nil }
      let names = parts.compactMap { part in
        fields.first { $0.key == part }?.value.scalarText
      }.filter { !$0.isEmpty }
      guard !names.isEmpty else {
        addError("this key has no \"\(parts[0])\"", remedy: "add the missing field", at: node)
        return nil
      }
      let name = names.joined(separator: "/")
      return Located(.remote(kind: kind, name: name), at: node.location)
    }
  }

  private mutating func parseMasterKey(
    _ name: Located<String>, kind: String
  ) -> Located<MasterKey>? {
    if name.value.uppercased().hasPrefix("AGE-SECRET-KEY") {
      addError(
        "found an age secret key instead of a recipient",
        reason:
          "this file is not encrypted, so anyone who reads it can decrypt the files that use this key",
        remedy:
          "replace the exposed key, and use the recipient that age-keygen -y prints for the new one",
        at: name.location)
      return nil
    }
    switch kind {
    case "age":
      guard ["age1", "ssh-"].contains(where: name.value.hasPrefix) else {
        addError(
          "invalid age recipient", reason: "a recipient must start with age1 or ssh-",
          remedy: "use the public key that age-keygen prints", at: name.location)
        return nil
      }
      return Located(.age(name.value), at: name.location)
    case "pgp":
      return Located(.pgp(name.value.filter { $0 != " " }), at: name.location)
    default:
      return Located(
        .remote(kind: kind, name: RemoteKeyName.of(name.value, kind)), at: name.location)
    }
  }
}

/// Converts a creation rule's remote key identifier to the name used in file metadata.
enum RemoteKeyName {
  static func of(_ text: String, _ kind: String) -> String {
    let plain = text.filter { $0 != " " }
    switch kind {
    case "kms":
      // Drop the optional ARN of a role to assume, which follows the key's ARN.
      guard let role = plain.firstRange(of: "+arn:") else { return plain }
      return String(plain[..<role.lowerBound])
    case "azure_kv", "hc_vault":
      var parts = plain.split(separator: "/", omittingEmptySubsequences: false)
      while parts.last?.isEmpty == true { parts.removeLast() }
      // `https://vault/keys/name/version` becomes `https://vault/name/version`.
      if let place = parts.lastIndex(of: "keys"), place > 2 { parts.remove(at: place) }
      // `https://vault/v1/transit/name` becomes `https://vault/transit/name`.
      if kind == "hc_vault", parts.count > 3, parts[3].first == "v",
        Int(parts[3].dropFirst()) != nil
      {
        parts.remove(at: 3)
      }
      return parts.joined(separator: "/")
    default: return plain
    }
  }
}
