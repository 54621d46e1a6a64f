extension MasterKey {
  /// The name of the metadata list for this key type.
  package var kind: String {
    switch self {
    case .age: "age"
    case .pgp: "pgp"
    case .remote(let kind, _): kind
    }
  }

  /// The key's identifier, such as a recipient or fingerprint.
  package var name: String {
    switch self {
    case .age(let recipient): recipient
    case .pgp(let fingerprint): fingerprint
    case .remote(_, let name): name
    }
  }

  /// Parses a metadata entry; returns nil if its recipient or fingerprint is missing.
  init?(kind: String, entry: [MetadataValue.Field]) {
    func text(_ name: String) -> String? {
      guard let text = entry[name]?.text, !text.isEmpty else { return nil }
      return text
    }
    switch kind {
    case "age":
      guard let recipient = text("recipient") else { return nil }
      self = .age(recipient)
    case "pgp":
      guard let fingerprint = text("fp") else { return nil }
      self = .pgp(fingerprint)
    default:
      let names =
        Self.identifyingFields[kind]
        ?? entry.map(\.name).filter { !Self.wrappedKeyFields.contains($0) }
      self = .remote(kind: kind, name: names.compactMap(text).joined(separator: "/"))
    }
  }

  /// The fields that identify a key, for each remote key type that SOPS supports.
  private static let identifyingFields: [String: [String]] = [
    "kms": ["arn"], "gcp_kms": ["resource_id"], "hckms": ["key_id"],
    "azure_kv": ["vault_url", "name", "version"],
    "hc_vault": ["vault_address", "engine_path", "key_name"],
  ]

  /// Fields that describe the wrapped data key and do not identify the master key.
  private static let wrappedKeyFields: Set<String> = ["enc", "created_at"]

  /// Whether `kind` is a known master key type.
  ///
  /// A metadata list named after a known type is treated as a list of master keys, even if the list is empty.
  static func isKnown(kind: String) -> Bool {
    kind == "age" || kind == "pgp" || identifyingFields[kind] != nil
  }

  /// The normalized key, for comparisons.
  ///
  /// Fingerprints may contain spaces, and SSH keys may have a trailing comment.
  var canonical: MasterKey {
    switch self {
    case .age(let recipient):
      let words = recipient.split(separator: " ").map(String.init)
      guard words.count > 1, recipient.hasPrefix("ssh-") else { return .age(words.joined()) }
      return .age(words[0] + " " + words[1])
    case .pgp(let fingerprint):
      let digits = fingerprint.filter { !$0.isWhitespace }.uppercased()
      return .pgp(digits.hasPrefix("0X") ? String(digits.dropFirst(2)) : digits)
    case .remote: return self
    }
  }
}

extension MetadataValue {
  var text: String? {
    if case .text(let text) = self { text } else { nil }
  }

  /// The value as an integer.
  ///
  /// dotenv and INI files store numbers as text. Old INI files use the form `2.000000`.
  var number: Int? {
    switch self {
    case .integer(let number): number
    case .text(let text): Double(text).flatMap { Int(exactly: $0) }
    default: nil
    }
  }

  var boolean: Bool? {
    switch self {
    case .boolean(let boolean): boolean
    case .text("true"), .text("True"), .text("1"): true
    case .text("false"), .text("False"), .text("0"), .text(""): false
    default: nil
    }
  }

  var list: [MetadataValue]? {
    if case .list(let list) = self { list } else { nil }
  }

  var fields: [Field]? {
    if case .fields(let fields) = self { fields } else { nil }
  }
}

extension [MetadataValue.Field] {
  subscript(name: String) -> MetadataValue? {
    get { first { $0.name == name }?.value }
    set {
      let index = firstIndex { $0.name == name }
      switch (index, newValue) {
      case (let index?, let value?): self[index].value = value
      case (let index?, nil): remove(at: index)
      case (nil, let value?):
        insert(.init(name, value), at: firstIndex { $0.name > name } ?? endIndex)
      case (nil, nil): break
      }
    }
  }
}

/// A recipient of a file's data key.
package enum MasterKey: Hashable, Sendable {
  /// An age recipient: `age1…`, `age1pq1…`, `ssh-ed25519 …` or `ssh-rsa …`.
  case age(String)
  /// The fingerprint of a PGP key.
  case pgp(String)
  /// A cloud KMS or Vault key, which is preserved unchanged.
  ///
  /// `kind` is the name of the key's list in the metadata, such as `kms` or `hc_vault`.
  case remote(kind: String, name: String)
}

/// A group of master keys.
///
/// If a file has one group, any key in the group can decrypt the data key. If a file has several groups, a key decrypts
/// only its group's Shamir share of the data key.
package struct KeyGroup: Hashable, Sendable {
  package var keys: [MasterKey]
  package init(_ keys: [MasterKey]) { self.keys = keys }
}
