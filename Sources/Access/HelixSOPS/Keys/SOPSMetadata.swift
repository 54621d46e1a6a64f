/// A file's SOPS metadata, including the recipients, selection rule and modification time.
package struct SOPSMetadata: Sendable {
  /// The SOPS version recorded in new files.
  ///
  /// It must be a plain semantic version. SOPS 3.7 and later accept this value.
  static let versionForNewFiles = "3.11.0"

  /// A master key, and the data key or Shamir share encrypted with that master key.
  struct Entry: Hashable, Sendable {
    var key: MasterKey
    /// All fields of the entry, including unknown ones.
    var fields: [MetadataValue.Field]

    var wrappedKey: String? { fields["enc"]?.text }
  }

  /// All parsed fields, kept so that unknown fields survive a rewrite.
  var fields: [MetadataValue.Field]
  var groups: [[Entry]]
  /// The number of key groups required; set only if there are several groups.
  var threshold: Int?
  var lastModified: Timestamp
  var mac: String?
  package internal(set) var rule: SelectionRule
  package internal(set) var macOnlyEncrypted: Bool
}

/// An error in a `sops` block.
package enum MetadataProblem: Error, Hashable, Sendable {
  /// The `sops` value is not a mapping.
  case notFields
  /// A field is missing or has the wrong type.
  case field(String)
  /// More than one selection rule is set.
  case severalRules([String])
  case noKeys
}

// MARK: - Reading

extension SOPSMetadata {
  /// - Throws: a `MetadataProblem` if the block is invalid.
  init(_ value: MetadataValue) throws(MetadataProblem) {
    guard let fields = value.fields else { throw .notFields }
    self.fields = fields
    guard let timestamp = fields["lastmodified"]?.text.flatMap({ Timestamp($0) }) else {
      throw .field("lastmodified")
    }
    lastModified = timestamp
    mac = try Self.optionalField(fields, "mac") { $0.text }.flatMap { $0.isEmpty ? nil : $0 }
    macOnlyEncrypted = try Self.optionalField(fields, "mac_only_encrypted") { $0.boolean } ?? false
    threshold = try Self.optionalField(fields, "shamir_threshold") { $0.number }.flatMap {
      $0 == 0 ? nil : $0
    }
    rule = try Self.parseSelectionRule(fields)
    groups = try Self.parseKeyGroups(fields)
  }

  /// A field's value; nil when the field is missing or null.
  private static func optionalField<Value>(
    _ fields: [MetadataValue.Field], _ name: String, as convert: (MetadataValue) -> Value?
  ) throws(MetadataProblem) -> Value? {
    guard let value = fields[name], value != .null else { return nil }
    guard let converted = convert(value) else { throw .field(name) }
    return converted
  }

  private static func parseSelectionRule(
    _ fields: [MetadataValue.Field]
  ) throws(MetadataProblem) -> SelectionRule {
    var rules: [SelectionRule] = []
    for kind in SelectionRule.Kind.allCases {
      let text = try optionalField(fields, kind.rawValue) { $0.text }
      if let text, !text.isEmpty { rules.append(SelectionRule(kind, text)) }
    }
    guard rules.count <= 1 else { throw .severalRules(rules.map(\.fieldName)) }
    return rules.first ?? .standard
  }

  private static func parseKeyGroups(
    _ fields: [MetadataValue.Field]
  ) throws(MetadataProblem) -> [[Entry]] {
    // As in SOPS, top-level keys take precedence over `key_groups`.
    let top = try entries(of: fields)
    if !top.isEmpty { return [top] }
    let listed = try optionalField(fields, "key_groups") { $0.list } ?? []
    var groups: [[Entry]] = []
    for group in listed {
      guard let lists = group.fields else { throw .field("key_groups") }
      groups.append(try entries(of: lists))
    }
    guard groups.contains(where: { !$0.isEmpty }) else { throw .noKeys }
    return groups
  }

  private static func entries(
    of fields: [MetadataValue.Field]
  ) throws(MetadataProblem) -> [Entry] {
    var entries: [Entry] = []
    for field in fields where field.name != "key_groups" {
      let isKnown = MasterKey.isKnown(kind: field.name)
      guard let list = field.value.list else {
        guard !isKnown || [MetadataValue.null, .text("")].contains(field.value) else {
          throw .field(field.name)
        }
        continue
      }
      // Treat an unknown list as a key list if every entry has an `enc` field, because newer SOPS versions may add key
      // types. Any other unknown list is skipped here but stays in the file.
      guard isKnown || list.allSatisfy({ $0.fields?["enc"] != nil }) else { continue }
      for entry in list {
        guard let parts = entry.fields, let key = MasterKey(kind: field.name, entry: parts) else {
          throw .field(field.name)
        }
        entries.append(Entry(key: key, fields: parts))
      }
    }
    return entries
  }
}

// MARK: - Recipients

extension SOPSMetadata {
  /// The key groups that the file is encrypted for.
  package var recipients: [KeyGroup] { groups.map { KeyGroup($0.map(\.key)) } }

  /// The number of key groups required to recover the data key.
  var requiredGroupCount: Int { threshold ?? groups.count }
}
