package import HelixModel

/// A value in the k3s config file, stored as the command-line words that k3s converts it to.
package struct K3sConfigValue: Sendable, Hashable {
  package enum Word: Sendable, Hashable {
    case text(String)
    /// A secret that is resolved when the file is written.
    case secret(SecretName)
    /// The keyed fingerprint of a secret that stays on the host.
    case hidden(String, argument: HiddenArgument? = nil)

    /// Parses a value from a fact's output, in which secrets appear as fingerprints.
    init(reported text: String) {
      let mark = CredentialPatterns.fingerprintPrefix
      guard text.hasPrefix(mark) else {
        self = .text(text)
        return
      }
      let reported = String(text.dropFirst(mark.count))
      let parts = reported.split(separator: "+").map(String.init)
      self =
        parts.count == 3
        ? .hidden(parts[0], argument: HiddenArgument(name: parts[1], value: parts[2]))
        : .hidden(reported)
    }
  }

  /// A redacted component argument: a name from `ComponentArgument.inspectedNames` and its value's fingerprint.
  package struct HiddenArgument: Sendable, Hashable {
    let name: String
    let value: String
  }

  package var words: [Word]
  package var isList: Bool

  package init(words: [Word], isList: Bool) {
    self.words = words
    self.isList = isList
  }

  package static func text(_ text: String) -> K3sConfigValue {
    K3sConfigValue(words: [.text(text)], isList: false)
  }

  package static func list(_ texts: [String]) -> K3sConfigValue {
    K3sConfigValue(words: texts.map(Word.text), isList: true)
  }

  /// The words joined by commas, with placeholders for secrets, for display and comparison.
  package var joinedText: String {
    words.map { word in
      switch word {
      case .text(let text): text
      case .secret(let name): "‹secret \(name.rawValue)›"
      case .hidden: "‹another value›"
      }
    }.joined(separator: ",")
  }

  mutating func add(_ other: K3sConfigValue) {
    words += other.words
    isList = true
  }

  package var texts: [String] {
    words.compactMap { if case .text(let text) = $0 { text } else { nil } }
  }

  /// The values split at commas, as k3s does for lists of addresses.
  package var items: [String] {
    texts.flatMap { $0.split(separator: ",") }.map { String($0).trimmingWhitespace }
  }
}

/// The key-value settings of a k3s config file.
package struct K3sSettings: Sendable, Hashable {
  package var values: [String: K3sConfigValue]

  package init(_ values: [String: K3sConfigValue] = [:]) { self.values = values }

  package subscript(key: String) -> K3sConfigValue? {
    get { values[key] }
    set { values[key] = newValue }
  }

  package func without(_ keys: Set<String>) -> K3sSettings {
    K3sSettings(values.filter { !keys.contains($0.key) })
  }

  /// Returns these settings overridden key by key; `key+` appends to a list (k3s pkg/configfilearg/parser.go).
  package func overlaid(by other: K3sSettings) -> K3sSettings {
    var values = values
    for (key, value) in other.values where !key.hasSuffix("+") { values[key] = value }
    for (key, value) in other.values where key.hasSuffix("+") {
      values[String(key.dropLast()), default: K3sConfigValue(words: [], isList: true)].add(value)
    }
    return K3sSettings(values)
  }
}

extension K3sSettings {
  /// Returns the items of a list setting, whether it is written as `key` or `key+`.
  package func words(of key: String) -> [String] { (self[key] ?? self["\(key)+"])?.texts ?? [] }

  /// Appends items to a list setting, whether it is written as `key` or `key+`.
  package mutating func append(_ words: [String], to key: String) {
    guard !words.isEmpty else { return }
    let key = self["\(key)+"] == nil ? key : "\(key)+"
    let existing = self[key]?.words ?? []
    self[key] = K3sConfigValue(words: existing + words.map { .text($0) }, isList: true)
  }
}
