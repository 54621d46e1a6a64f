import HelixModel

/// Kubernetes's rules for labels and taints.
enum LabelSyntax {
  private static let taintEffects = ["NoSchedule", "PreferNoSchedule", "NoExecute"]

  /// Returns whether the text is a valid label key: `name` or `prefix/name`.
  static func isKey(_ text: some StringProtocol) -> Bool {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard let name = parts.last, parts.count <= 2, isWord(name), !name.isEmpty else { return false }
    return parts.count == 1 || DNSName.isSubdomain(String(parts[0]))
  }

  static func isValue(_ text: some StringProtocol) -> Bool { text.isEmpty || isWord(text) }

  /// Returns whether the text is a valid taint: `key=value:Effect` or `key:Effect`.
  static func isTaint(_ text: String) -> Bool {
    guard let colon = text.lastIndex(of: ":"),
      taintEffects.contains(String(text[text.index(after: colon)...]))
    else { return false }
    let parts = text[..<colon].split(
      separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    return isKey(parts[0]) && (parts.count == 1 || isValue(parts[1]))
  }

  /// Returns whether the NodeRestriction admission plugin prevents a kubelet from setting the label.
  static func isReserved(_ key: some StringProtocol) -> Bool {
    let parts = key.split(separator: "/")
    guard parts.count == 2 else { return false }
    let prefix = parts[0]
    let isKubernetes =
      ["kubernetes.io", "k8s.io"].contains { prefix == $0 || prefix.hasSuffix(".\($0)") }
    guard isKubernetes else { return false }
    let open = ["kubelet.kubernetes.io", "node.kubernetes.io"]
    let known = [
      "kubernetes.io/hostname", "kubernetes.io/os", "kubernetes.io/arch",
      "topology.kubernetes.io/zone", "topology.kubernetes.io/region",
      "failure-domain.beta.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/region",
      "beta.kubernetes.io/os", "beta.kubernetes.io/arch", "beta.kubernetes.io/instance-type",
    ]
    return !known.contains(String(key))
      && !open.contains { prefix == $0 || prefix.hasSuffix(".\($0)") }
  }

  private static func isWord(_ text: some StringProtocol) -> Bool {
    guard text.count <= 63, let first = text.unicodeScalars.first,
      let last = text.unicodeScalars.last, isPlain(String(first)), isPlain(String(last))
    else { return false }
    return isPlain(String(text), and: "-_.")
  }
}

/// Kubernetes's rule for names (DNS-1123).
enum DNSName {
  static let rule =
    "a name may contain only lower-case letters, digits and dashes, and must not start or end"
    + " with a dash"

  /// Returns whether the text consists of valid DNS labels joined by dots.
  static func isSubdomain(_ text: String) -> Bool {
    guard !text.isEmpty, text.count <= 253 else { return false }
    return text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy(isLabel)
  }

  static func isLabel(_ text: some StringProtocol) -> Bool {
    !text.isEmpty && text.count <= 63 && text.first != "-" && text.last != "-"
      && text.unicodeScalars.allSatisfy {
        ("a"..."z").contains($0) || ("0"..."9").contains($0) || $0 == "-"
      }
  }

  /// Returns a valid name that resembles the given text.
  static func suggestion(for text: String) -> String {
    var name = ""
    for scalar in text.lowercased().unicodeScalars {
      let isValid = ("a"..."z").contains(scalar) || ("0"..."9").contains(scalar)
      if isValid || (scalar == "." && !name.isEmpty) {
        name.unicodeScalars.append(scalar)
      } else if !name.isEmpty, name.last != "-" {
        name.append("-")
      }
    }
    while let last = name.last, last == "-" || last == "." { name.removeLast() }
    return isSubdomain(name) ? name : "node-1"
  }
}
