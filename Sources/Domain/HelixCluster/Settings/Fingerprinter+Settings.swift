package import HelixModel
import HelixSpec

/// Compares installed settings with declared settings, using fingerprints for redacted values.
extension Fingerprinter {
  /// Returns whether the installed values equal the desired values, comparing secrets by fingerprint.
  package func areSame(_ installed: [K3sConfigValue.Word], _ wanted: [K3sConfigValue.Word])
    throws(Diagnostic) -> Bool
  {
    guard installed.count == wanted.count else { return false }
    for (one, other) in zip(installed, wanted) where one != other {
      if case (.text(let first), .text(let second)) = (one, other) {
        if ExactText(first.trimmingWhitespace) != ExactText(second.trimmingWhitespace) {
          return false
        }
      } else if try fingerprints(of: one).isDisjoint(with: fingerprints(of: other)) {
        return false
      }
    }
    return true
  }

  /// Returns the installed settings, substituting the declared value wherever the fingerprints match.
  package func resolve(_ installed: K3sSettings, against wanted: K3sSettings) throws(Diagnostic)
    -> K3sSettings
  {
    var resolved = installed
    for (key, value) in installed.values {
      let candidates = wanted[key]?.words ?? []
      for (index, word) in value.words.enumerated() where !candidates.contains(word) {
        for candidate in candidates where try areSame([word], [candidate]) {
          resolved[key]?.words[index] = candidate
        }
      }
    }
    return resolved
  }

  /// Returns the values of a component argument, with secrets replaced by fingerprints.
  ///
  /// `name` must be in `ComponentArgument.inspectedNames`.
  package func values(ofArgument name: String, in list: K3sConfigValue?) throws(Diagnostic)
    -> [K3sConfigValue.Word]
  {
    var values: [K3sConfigValue.Word] = []
    for word in list?.words ?? [] {
      switch word {
      case .text(let text):
        let argument = ComponentArgument.parse(text)
        if argument.name == name { values.append(.text(argument.value)) }
      case .hidden(_, let argument):
        if let argument, argument.name == name { values.append(.hidden(argument.value)) }
      case .secret(let secret):
        for prefix in ["", "-", "--"].flatMap({ ["\($0)\(name)=", "\($0)\(name)+="] }) {
          if let value = try fingerprint(of: secret.coded(.trimmed), after: prefix) {
            values.append(.hidden(value))
          }
        }
      }
    }
    return values
  }

  /// Returns the fingerprints of a value before and after k3s trims its whitespace (pkg/configfilearg, `ToString`).
  package func fingerprints(of word: K3sConfigValue.Word) throws(Diagnostic) -> Set<String> {
    let text: TemplateText
    switch word {
    case .hidden(let known, _): return [known]
    case .text(let plain): text = TemplateText(plain)
    case .secret(let name): text = "\(secret: name)"
    }
    return Set(
      [try fingerprint(of: text), try fingerprint(of: text.coded(.trimmed) ?? text)].compactMap(
        \.self))
  }
}
