import HelixModel
import HelixRE2

/// Which values of a file are encrypted; a file has exactly one rule.
///
/// Every component of a path is looked at, so a match high up covers what is below.
package struct SelectionRule: Hashable, Sendable {
  /// The kinds of rules by their names in files and in `.sops.yaml`.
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

  /// What holds when nothing is said.
  package static let standard = SelectionRule(.unencryptedSuffix, "_unencrypted")

  /// Whether only what it names is encrypted, and everything else is no secret.
  package var namesSecrets: Bool {
    switch kind {
    case .encryptedSuffix, .encryptedRegex, .encryptedCommentRegex: true
    case .unencryptedSuffix, .unencryptedRegex, .unencryptedCommentRegex: false
    }
  }

  /// What SOPS makes of a pattern that it cannot read: it says nothing and takes it as never
  /// matching.
  var dangerOfBadPattern: String {
    namesSecrets
      ? "SOPS would silently ignore it and leave every value in plain text"
      : "SOPS would silently ignore it and encrypt every value"
  }
}

/// Tells which values of a file are encrypted, by the file's rule.
struct ValueSelection: Sendable {
  private let rule: SelectionRule
  /// Nil for a suffix.
  private let pattern: Result<RE2Pattern, RE2Problem>?

  /// - Throws: what RE2 refuses; SOPS would go on as if the pattern never matched.
  init(_ rule: SelectionRule) throws(RE2Problem) {
    self.init(lenient: rule)
    if case .failure(let problem)? = pattern { throw problem }
  }

  /// Takes a pattern that SOPS cannot read as SOPS does.
  init(lenient rule: SelectionRule) {
    self.rule = rule
    switch rule.kind {
    case .unencryptedSuffix, .encryptedSuffix: pattern = nil
    default: pattern = Result { () throws(RE2Problem) in try RE2Pattern(rule.text) }
    }
  }

  /// Refuses to write by a rule that SOPS ignores.
  func checkReadable(file: String) throws(SOPSProblem) {
    if case .failure(let problem)? = pattern { throw .rule(problem, rule, file: file) }
  }

  /// Whether a value is encrypted, by the keys from the root, of which any counts, and the comments
  /// before the value and before what holds it.
  func selects(keys: [String], comments: [[UInt8]]) -> Bool {
    let pattern = try? pattern?.get()
    // SOPS compares bytes, as HelixModel's `hasSuffix` does and Swift's own does not.
    let isNamed =
      switch rule.kind {
      case .unencryptedSuffix, .encryptedSuffix: keys.contains { $0.hasSuffix(rule.text) }
      case .unencryptedRegex, .encryptedRegex: keys.contains { pattern?.matches($0) ?? false }
      case .unencryptedCommentRegex, .encryptedCommentRegex:
        comments.contains { pattern?.matches($0) ?? false }
      }
    return isNamed == rule.namesSecrets
  }

  /// Whether a value or comment of a document is encrypted.
  ///
  /// A comment is looked at itself where it says what stays plain, and not where it says what
  /// becomes secret: then it would hide what it is there to say.
  func selects(_ item: SOPSItem) -> Bool {
    guard case .comment(let text) = item.value, rule.kind == .unencryptedCommentRegex else {
      return selects(keys: item.keys, comments: item.comments)
    }
    return selects(keys: item.keys, comments: item.comments + [text])
  }
}

extension RE2Problem {
  /// The problem in words, for the field that the pattern is the value of, with what SOPS would make
  /// of it.
  func diagnostic(in field: String, danger: String, at location: SourceLocation) -> Diagnostic {
    Diagnostic(
      "invalid regular expression in \(field): \(summary)", reason: danger,
      remedy: "use RE2 syntax, which does not support lookaround or backreferences",
      at: location)
  }
}

// MARK: - Values in plain text

extension EncryptedDocument {
  /// Values that the file's own rule says are encrypted, and that stand in plain text.
  package var unencryptedValues: [ValueLocation] {
    let selection = ValueSelection(lenient: metadata.rule)
    return text.items.filter { $0.isUnencrypted && selection.selects($0) }.map(\.valueLocation)
  }
}

extension SOPSText {
  /// Values of a plain file that a rule would encrypt.
  package func valuesToEncrypt(by rule: SelectionRule) -> [ValueLocation] {
    let selection = ValueSelection(lenient: format == .binary ? .standard : rule)
    let objects = KubernetesObjects(rule.namesSecrets ? items : [])
    // The name of such a file asks for encryption, whatever objects it has.
    let isMarked = file.contains(".sops.")
    return items.filter { item in
      guard item.isUnencrypted, selection.selects(item) else { return false }
      guard let kind = objects.kind(of: item), kind == "ConfigMap" || !isMarked,
        !objects.isSecretValue(item)
      else { return true }
      let ordinary = KubernetesObjects.ordinaryKeys(of: kind)
      return selection.selects(
        keys: item.keys.filter { !ordinary.contains($0) }, comments: item.comments)
    }.map(\.valueLocation)
  }

  /// The unencrypted values of the Kubernetes Secrets in a file, except templates in objects such as policies.
  package var plaintextSecretValues: [ValueLocation] {
    let objects = KubernetesObjects(items)
    return items.filter { item in
      let kind = objects.kind(of: item) ?? ""
      guard kind == "Secret" || kind.hasSuffix("List") else { return false }
      return item.isUnencrypted && objects.isSecretValue(item)
    }.map(\.valueLocation)
  }
}

extension SOPSItem {
  /// Whether it is a value, and no ciphertext; comments and what is empty count for nothing.
  fileprivate var isUnencrypted: Bool {
    switch value {
    case .null, .comment: false
    case .text(let bytes): !bytes.isEmpty && !bytes.starts(with: "ENC[AES256_GCM,".utf8)
    case .integer, .number, .boolean, .time: true
    }
  }
}
