import HelixModel
import HelixSpec

/// Redacts the annotation `k3s.io/node-args`, in which k3s hides only some secrets (pkg/nodeconfig/nodeconfig.go,
/// `isSecret`).
enum NodeArguments {
  private static let flag: TextPattern = TextPattern(/--?[a-z][a-z0-9\-]*/)
  private static let assignment: TextPattern = TextPattern(/-[a-z\-]+=/)

  /// Returns a row of tab-separated columns with its last one, the annotation, redacted.
  ///
  /// A list that is not valid JSON is omitted.
  static func redacted(row: String, fingerprint: ([UInt8]) -> String) -> String {
    let tab: String.Index? = row.firstRange(of: "\t[")?.lowerBound
    guard let start = row.hasPrefix("[") ? row.startIndex : tab.map(row.index(after:)) else {
      return row
    }
    let (columns, annotation) = (String(row[..<start]), String(row[start...]))
    guard let list = (try? JSONReader.read(annotation))?.list else { return columns }
    let words: [String] = redacted(list.map { $0.text ?? "" }, fingerprint: fingerprint)
    return "\(columns)[\(words.map { JSONString.quoted($0, .json) }.joined(separator: ","))]"
  }

  private static func redacted(_ words: [String], fingerprint: ([UInt8]) -> String) -> [String] {
    // Nothing compares the arguments of a node that helix-infra has migrated.
    let isCompared: Bool = !words.contains { $0.hasSuffix("/rancher/k3s/token") }
    var result: [String] = []
    var rest: ArraySlice<String> = words[...]
    var key: String = ""
    // After a flag that may have a secret, the next word is its value even if it looks like a flag.
    var expectsValue: Bool = false
    while var word = rest.popFirst() {
      // k3s splits every word that starts with a dash at its `=`, also the value of a flag.
      if expectsValue, word.hasPrefix("-"), !word.contains("="), let next = rest.first,
        !next.isEmpty, !next.hasPrefix("-")
      {
        word += "=\(rest.removeFirst())"
      }
      let isFlag: Bool = !expectsValue && flag.isWhole(word)
      if isFlag || !expectsValue && assignment.prefix(of: word) != nil {
        key = ComponentArgument.parse(word).name
      }
      let rule: K3sFlag.Secrecy? = Secrecy.rule(for: key)
      expectsValue = isFlag && (rule == .always || rule == .sometimes)
      if isFlag || K3sNodeRole(rawValue: word) != nil || Secrecy(of: word, key: key) == .none {
        result.append(word)
      } else if isCompared, rule == .sometimes {
        result.append(CredentialPatterns.fingerprintPrefix + fingerprint(Array(word.utf8)))
      } else {
        result.append("********")
      }
    }
    return result
  }
}
