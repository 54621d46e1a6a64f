/// Recognizes credentials by their names.
extension CredentialPatterns {
  /// The name suffixes that indicate a credential, written without separators.
  private static let nameSuffixes: [[UInt8]] = [
    "password", "passwd", "passphrase", "secret", "token", "auth", "authorization", "credential",
    "credentials", "signature", "accesskey", "accesskeyid", "secretkey", "apikey", "privatekey",
    "joinkey", "authkey", "keydata", "psk",
  ].map { Array($0.utf8) }

  /// Returns whether a flag, key or variable of this name holds a credential.
  package static func isCredentialName(_ name: some Collection<UInt8>) -> Bool {
    let lower = name.map { $0 >= 0x41 && $0 <= 0x5A ? $0 + 0x20 : $0 }
    let letters = lower.filter(isAlphanumeric)
    let lastPart = lower.split { !isAlphanumeric($0) }.last ?? []
    return lastPart.elementsEqual("pass".utf8)
      || nameSuffixes.contains { $0.last == letters.last && letters.suffix($0.count) == $0[...] }
  }

  /// Returns whether every value in a list or mapping of this name is a credential, whatever its key is.
  package static func isCredentialCollection(_ name: some StringProtocol) -> Bool {
    ["credentials", "passwords", "secrets", "tokens"].contains { name.lowercased().hasSuffix($0) }
  }

  /// Returns whether any word of a dotted path names a credential, unless the last word describes something else.
  ///
  /// This accepts more names than `isCredentialName`, so it suits values that still work when they are hidden.
  package static func suggestsCredential(path: String, value: String) -> Bool {
    if path.split(separator: ".").dropLast().contains(where: isCredentialCollection) { return true }
    let words: [String] = path.matches(of: #/[A-Z]?[a-z]+|[A-Z]+/#).map { $0.output.lowercased() }
    let name: String = words.joined(separator: "_")
    let description =
      #/_(dir|enabled|file|length|method|mode|name|path|policy|ttl|type|user|username)$/#
    // These often select a method or a Kubernetes Secret.
    let selector = #/(auth|signature|(pull|tls)_secret)$/#
    if name.contains(description)
      || name.contains(selector) && value.wholeMatch(of: #/[a-z\d.-]{1,15}/#) != nil
    {
      return false
    }
    return name.contains(#/(^|_)(pass|pwd?|(encryption|license|master|signing)_key)(_|$)/#)
      || words.contains(where: isCredentialCollection)
      || words.indices.contains {
        isCredentialName(words[...$0].joined().utf8) && words[$0] != "auth"
      }
      || isCredentialName(name.utf8)
  }
}
