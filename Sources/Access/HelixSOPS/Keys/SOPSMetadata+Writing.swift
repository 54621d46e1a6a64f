extension SOPSMetadata {
  /// Creates metadata for a new file, initially without keys or a MAC.
  init(rule: SelectionRule?, macOnlyEncrypted: Bool, at timestamp: Timestamp) {
    fields = []
    groups = []
    lastModified = timestamp
    self.rule = rule ?? .standard
    self.macOnlyEncrypted = macOnlyEncrypted
    if let rule { fields[rule.fieldName] = .text(rule.text) }
    if macOnlyEncrypted { fields["mac_only_encrypted"] = .boolean(true) }
    fields["version"] = .text(Self.versionForNewFiles)
  }

  /// Sets the MAC and the modification time.
  ///
  /// The encrypted MAC is valid only for this modification time.
  mutating func setMAC(_ mac: String, at timestamp: Timestamp) {
    self.mac = mac
    lastModified = timestamp
    fields["lastmodified"] = .text(timestamp.rfc3339)
    fields["mac"] = .text(mac)
    // SOPS rejects files without a valid version.
    if fields["version"]?.text.map(Self.isVersion) != true {
      fields["version"] = .text(Self.versionForNewFiles)
    }
  }

  /// Replaces the key groups and the Shamir threshold.
  mutating func setGroups(_ groups: [[Entry]], threshold: Int?) {
    self.groups = groups
    if groups.count == 1 {
      fields["key_groups"] = nil
      fields["shamir_threshold"] = nil
      self.threshold = nil
      Self.storeEntries(groups[0], into: &fields)
    } else {
      Self.storeEntries([], into: &fields)
      fields["key_groups"] = .list(
        groups.map { group in
          var lists: [MetadataValue.Field] = []
          Self.storeEntries(group, into: &lists)
          return .fields(lists)
        })
      self.threshold = threshold ?? groups.count
      fields["shamir_threshold"] = .integer(requiredGroupCount)
    }
  }

  /// Stores each entry in the list for its key type, preserving lists that were already empty.
  private static func storeEntries(_ entries: [Entry], into fields: inout [MetadataValue.Field]) {
    let former = fields.filter { field in
      guard let list = field.value.list, field.name != "key_groups" else { return false }
      return MasterKey.isKnown(kind: field.name) || list.contains { $0.fields?["enc"] != nil }
    }.map(\.name)
    for kind in Set(former + entries.map(\.key.kind)).sorted() {
      let list = entries.filter { $0.key.kind == kind }.map { MetadataValue.fields($0.fields) }
      if !list.isEmpty {
        fields[kind] = .list(list)
      } else if fields[kind] != .list([]) {
        fields[kind] = nil
      }
    }
  }

  private static func isVersion(_ text: String) -> Bool {
    let numbers = text.split(separator: "-", maxSplits: 1)[...].first ?? ""
    let parts = numbers.split(separator: ".", omittingEmptySubsequences: false)
    return parts.count == 3 && parts.allSatisfy { Int($0) != nil }
  }
}

extension SOPSMetadata.Entry {
  /// Returns the entry for a data key or Shamir share wrapped for an age recipient.
  static func age(_ recipient: String, wrapped: String) -> Self {
    Self(
      key: .age(recipient),
      fields: [.init("enc", .text(wrapped)), .init("recipient", .text(recipient))])
  }

  /// Returns the entry for a data key or Shamir share wrapped for a PGP key.
  static func pgp(_ fingerprint: String, wrapped: String, at timestamp: Timestamp) -> Self {
    Self(
      key: .pgp(fingerprint),
      fields: [
        .init("created_at", .text(timestamp.rfc3339)), .init("enc", .text(wrapped)),
        .init("fp", .text(fingerprint)),
      ])
  }
}
