package import HelixModel
import HelixSpec
import HelixYAML

/// Collects plain-text credentials from configuration, so that they can be redacted in logs.
package struct LiteralCredentials: Sendable {
  package private(set) var values: [SecretValue] = []

  /// Environment variables that are not k3s settings and are known to be public.
  ///
  /// URLs in their values may still contain credentials.
  private static let publicVariables: Set<String> = [
    "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "PATH", "AWS_REGION",
    "AWS_DEFAULT_REGION",
  ]

  package init() {}

  /// Adds a credential and its components, which a program may print separately.
  mutating func add(secret: some StringProtocol) {
    let secret = secret.trimmingWhitespace
    var parts = [secret, String(secret.prefix { !",;&".unicodeScalars.contains($0) })]
    // Extract the password from USER:PASSWORD or K10CA-HASH::USER:PASSWORD.
    let pair = secret.firstRange(of: "::").map { secret[$0.upperBound...] } ?? secret[...]
    parts += pair.split(separator: ":", maxSplits: 1).suffix(1).map { String($0) }
    // `auth` in registries.yaml is USER:PASSWORD in base64.
    if let decoded = SecretName.Coding.decodedFromBase64.applied(to: secret) {
      parts += decoded.split(separator: ":", maxSplits: 1).suffix(1).map { String($0) }
    }
    for part in (parts + parts.compactMap(percentDecoded)).uniqued() {
      values.append(SecretValue(part))
    }
  }

  /// Adds a secret value and any credentials embedded in it, such as the password in a URL.
  package mutating func add(_ value: SecretValue) {
    let text = String(decoding: value.reveal(), as: UTF8.self)
    values.append(value)
    add(secret: text)
    add(text: text)
  }

  /// Adds the credentials that `CredentialPatterns` finds in a text, except for variable references.
  package mutating func add(text: String) {
    let bytes = Array(text.utf8)
    for range in CredentialPatterns.ranges(in: bytes) {
      let value = String(decoding: bytes[range], as: UTF8.self)
      if !value.hasPrefix("$"), !value.hasPrefix("{") { add(secret: value) }
    }
  }

  /// Adds the credentials in the value of a key, flag or variable.
  ///
  /// If the name indicates a credential, the whole value is added.
  package mutating func add(_ value: String, named name: String) {
    let key = String(name.dropLast { $0 == "+" })
    if K3sFlags[key]?.secrecy == .always || CredentialPatterns.isCredentialName(key.utf8) {
      add(SecretValue(value))
    } else {
      add(text: value)
    }
  }

  /// Recursively adds the credentials in a YAML node, skipping `{ secret: NAME }` references.
  package mutating func add(_ node: YAMLNode, named name: String = "") {
    guard node.namedSecret == nil else { return }
    for entry in node.mapping?.entries ?? [] { add(entry.value, named: entry.key) }
    for item in node.list ?? [] { add(item, named: name) }
    if let text = node.scalarText { add(text, named: name) }
  }

  /// Adds the credentials in a YAML file and its comments; an invalid file is read line by line.
  package mutating func add(yaml: String) {
    let lines = yaml.split(separator: "\n")
    for line in lines {
      guard let mark = line.firstIndex(of: "#") else { continue }
      // A setting that is commented out may refer to a secret, whose name is no credential.
      add(text: String(line[mark...]).replacing(#/\{\s*secret:\s*[\w.\/-]+\s*\}/#, with: ""))
    }
    if let documents = try? YAMLReader.read(yaml, file: "") {
      for document in documents { add(document) }
      return
    }
    let quotes = { (scalar: Unicode.Scalar) in " \t\r\"'".unicodeScalars.contains(scalar) }
    for line in lines {
      add(text: String(line))
      let parts = line.split(separator: ":", maxSplits: 1)
        .map { String($0.drop(while: quotes).dropLast(while: quotes)) }
      if parts.count == 2 { add(parts[1], named: parts[0]) }
    }
  }

  /// Adds the credentials in an environment variable of the k3s service.
  ///
  /// The value of an unknown variable is treated as secret unless it is a path or a number.
  package mutating func add(_ value: String, ofVariable name: String) {
    if let key = K3sFlags.variables[name] { return add(value, named: key) }
    let bare = name.uppercased().replacing("CONTAINERD_", with: "")
    if Self.publicVariables.contains(bare) || value.hasPrefix("/") || Int(value) != nil {
      add(value, named: name)
    } else {
      add(SecretValue(value))
    }
  }
}
