import HelixModel
import HelixRE2

/// The rule that selects which values of a file to encrypt.
///
/// Each file has exactly one rule. The rule is tested against every key in a path, so a match covers the key's subtree.
package struct SelectionRule: Hashable, Sendable {
  /// The rule types, with their field names in metadata and `.sops.yaml`.
  enum Kind: String, CaseIterable, Sendable {
    case unencryptedSuffix = "unencrypted_suffix"
    case encryptedSuffix = "encrypted_suffix"
    case unencryptedRegex = "unencrypted_regex"
    case encryptedRegex = "encrypted_regex"
    case unencryptedCommentRegex = "unencrypted_comment_regex"
    case encryptedCommentRegex = "encrypted_comment_regex"
  }

  let kind: Kind
  /// The suffix or the pattern.
  let text: String

  var fieldName: String { kind.rawValue }

  init(_ kind: Kind, _ text: String) {
    self.kind = kind
    self.text = text
  }

  /// The default rule.
  package static let standard = SelectionRule(.unencryptedSuffix, "_unencrypted")

  /// Whether the rule matches the values to encrypt, rather than the values to leave unencrypted.
  package var encryptsMatches: Bool {
    switch kind {
    case .encryptedSuffix, .encryptedRegex, .encryptedCommentRegex: true
    case .unencryptedSuffix, .unencryptedRegex, .unencryptedCommentRegex: false
    }
  }

  /// A message that describes the consequence of an invalid pattern.
  ///
  /// SOPS silently treats an invalid pattern as never matching.
  var invalidPatternEffect: String {
    encryptsMatches
      ? "SOPS would silently ignore it and leave every value in plain text"
      : "SOPS would silently ignore it and encrypt every value"
  }
}

/// Applies a `SelectionRule` to the items of a file.
struct ValueSelection: Sendable {
  private let rule: SelectionRule
  /// The compiled pattern, or nil if the rule uses a suffix.
  private let pattern: Result<RE2Pattern, RE2Problem>?

  /// - Throws: an `RE2Problem` for an invalid pattern, which SOPS would treat as never matching.
  init(_ rule: SelectionRule) throws(RE2Problem) {
    self.init(lenient: rule)
    if case .failure(let problem)? = pattern { throw problem }
  }

  /// Treats an invalid pattern as never matching, as SOPS does.
  init(lenient rule: SelectionRule) {
    self.rule = rule
    switch rule.kind {
    case .unencryptedSuffix, .encryptedSuffix: pattern = nil
    default: pattern = Result { () throws(RE2Problem) in try RE2Pattern(rule.text) }
    }
  }

  /// Throws if the pattern is invalid.
  ///
  /// This prevents writing a file with a rule that SOPS would ignore.
  func validatePattern(file: String) throws(SOPSProblem) {
    if case .failure(let problem)? = pattern { throw .rule(problem, rule, file: file) }
  }

  /// Whether the rule selects a value for encryption.
  ///
  /// `keys` is the value's key path. `comments` are the comments preceding the value or any of its ancestors.
  func selects(keys: [String], comments: [[UInt8]]) -> Bool {
    let pattern = try? pattern?.get()
    // Use HelixModel's `hasSuffix`, which compares bytes as SOPS does. The standard library's version compares
    // characters.
    let isNamed =
      switch rule.kind {
      case .unencryptedSuffix, .encryptedSuffix: keys.contains { $0.hasSuffix(rule.text) }
      case .unencryptedRegex, .encryptedRegex: keys.contains { pattern?.matches($0) ?? false }
      case .unencryptedCommentRegex, .encryptedCommentRegex:
        comments.contains { pattern?.matches($0) ?? false }
      }
    return isNamed == rule.encryptsMatches
  }

  /// Whether the rule selects a value or comment for encryption.
  ///
  /// A comment's own text is tested against `unencrypted_comment_regex`, but not against `encrypted_comment_regex`. A
  /// comment that marks values for encryption must itself stay readable.
  func selects(_ item: SOPSItem) -> Bool {
    guard case .comment(let text) = item.value, rule.kind == .unencryptedCommentRegex else {
      return selects(keys: item.keys, comments: item.comments)
    }
    return selects(keys: item.keys, comments: item.comments + [text])
  }
}

extension RE2Problem {
  /// Returns the diagnostic for an invalid pattern in `field`; `effect` describes how SOPS would behave.
  func diagnostic(in field: String, effect: String, at location: SourceLocation) -> Diagnostic {
    Diagnostic(
      "invalid regular expression in \(field): \(summary)", reason: effect,
      remedy: "use RE2 syntax, which does not support lookaround or backreferences",
      at: location)
  }
}

// MARK: - Values in plain text

extension EncryptedDocument {
  /// The locations of values that should be encrypted under the file's rule but are stored in plaintext.
  package var unencryptedValues: [ValueLocation] {
    let selection = ValueSelection(lenient: metadata.rule)
    return text.items.filter { $0.isUnencrypted && selection.selects($0) }.map(\.valueLocation)
  }
}

extension SOPSText {
  /// Makes the matching values count as empty.
  package mutating func emptyValues(where matches: (String) -> Bool) {
    let found: [Int] = items.indices.filter { index in
      guard case .text(let bytes) = items[index].value, bytes.count < 200 else { return false }
      return matches(String(decoding: bytes, as: UTF8.self))
    }
    for index in found { items[index].value = .text([]) }
  }

  /// Returns the locations of the plaintext values that `rule` would encrypt.
  package func valuesToEncrypt(by rule: SelectionRule) -> [ValueLocation] {
    let selection = ValueSelection(lenient: format == .binary ? .standard : rule)
    let objects = KubernetesSecretDetector(rule.encryptsMatches ? items : [])
    // Outside Secrets, a `data` key usually holds no secrets, so it does not count as a match. If the file name
    // contains `.sops.`, this exception applies only to ConfigMaps.
    let isMarked = file.contains(".sops.")
    return items.filter { item in
      guard item.isUnencrypted, selection.selects(item) else { return false }
      guard let kind = objects.kind(of: item), kind == "ConfigMap" || !isMarked,
        !objects.isSecretValue(item)
      else { return true }
      let ordinary = KubernetesSecretDetector.nonSensitiveKeys(of: kind)
      return selection.selects(
        keys: item.keys.filter { !ordinary.contains($0) }, comments: item.comments)
    }.map(\.valueLocation)
  }

  /// The locations of unencrypted values in the file's Kubernetes Secrets.
  ///
  /// Secret templates embedded in other objects, such as policies, are excluded.
  package var plaintextSecretValues: [ValueLocation] {
    let objects = KubernetesSecretDetector(items)
    return items.filter { item in
      let kind = objects.kind(of: item) ?? ""
      guard kind == "Secret" || kind.hasSuffix("List") else { return false }
      return item.isUnencrypted && objects.isSecretValue(item)
    }.map(\.valueLocation)
  }

  /// Returns the values that may be secrets, if the file has no encrypted value.
  ///
  /// Unless every value counts, manifests count only with the data of a Secret, and SOPS's configuration does not count.
  package func valuesIfNoneIsEncrypted(countingEveryValue: Bool) -> [ValueLocation] {
    guard !items.contains(where: \.isEncrypted) else { return [] }
    guard !countingEveryValue else { return items.filter(\.isUnencrypted).map(\.valueLocation) }
    let objects = KubernetesSecretDetector(items)
    let configurationKeys: [String?] = ["destination_rules", "stores"]
    let configurations: Set<Int> = Set(
      items.filter { $0.keys.first == "creation_rules" }.map(\.document))
    let variables: [SOPSItem] = items.filter { item in
      guard item.isUnencrypted, !configurations.contains(item.document) else { return false }
      // A kustomization needs neither `apiVersion` nor `kind`.
      if file.baseName.hasPrefix("kustomization.")
        || ["Kustomization", "Component"].contains(objects.kind(of: item))
      {
        return item.keys == ["secretGenerator", "literals"]
      }
      return !objects.isInManifest(item) && !configurationKeys.contains(item.keys.first)
    }
    return variables.map(\.valueLocation) + plaintextSecretValues
  }
}

extension SOPSItem {
  /// Whether the item is a value that SOPS or ansible-vault has encrypted; false for comments.
  fileprivate var isEncrypted: Bool {
    guard case .text(let bytes) = value else { return false }
    return CipherText(bytes).map { $0.type != "comment" }
      ?? bytes.starts(with: "$ANSIBLE_VAULT;".utf8)
  }

  /// Whether the item is a non-empty plaintext value; false for comments.
  fileprivate var isUnencrypted: Bool {
    switch value {
    case .null, .comment: false
    case .text(let bytes): !bytes.isEmpty && !bytes.starts(with: "ENC[AES256_GCM,".utf8)
    case .integer, .number, .boolean, .time: true
    }
  }
}
