import HelixModel

extension CredentialPatterns {
  /// The keys that configuration files use for a credential, in addition to those of `isCredentialName`.
  private static let fileKeys: Set<String> = ["requirepass", "presharedkey", "bindpw", "rootpw"]
  /// The values of keys such as `auth` and nsswitch.conf's `passwd` that select a method.
  private static let keywords: Set<String> = [
    "true", "false", "yes", "no", "on", "off", "none", "null", "files", "compat", "required",
    "requisite", "sufficient", "optional", "include",
  ]

  /// Returns whether lines of a configuration file appear to contain a credential.
  ///
  /// Unlike a log, such a file has no prose outside comments, so a lowercase word counts as a password.
  package static func appear(inFile text: String) -> Bool {
    !ranges(in: Array(text.utf8)).isEmpty
      || text.split(separator: "\n").contains { line in
        assignsCredential(line) || isKeyMaterial(line) || hasPasswordHash(line)
      }
  }

  private static func assignsCredential(_ line: Substring) -> Bool {
    let words = line.utf8.split { " \t\r=:,;\"'<>()".utf8.contains($0) }
      .map { String(decoding: $0, as: UTF8.self).lowercased() }
    // A longer comment is a sentence, not a disabled setting.
    guard words.count <= 3 || !words[0].hasPrefix("#") else { return false }
    return zip(words, words.dropFirst()).contains { name, value in
      (isCredentialName(name.utf8) || fileKeys.contains(name)) && !keywords.contains(value)
        && !["/", "[", "{", "‹", "http"].contains { value.hasPrefix($0) }
    }
  }

  /// Returns whether a line is a bare token, or a line of a PEM key.
  private static func isKeyMaterial(_ line: Substring) -> Bool {
    let text = String(line.trimmingWhitespace.dropLast { $0 == "=" })
    return text.utf8.count >= 32 && isPlain(text, and: "+/")
      && text.utf8.contains { $0 >= 0x30 && $0 <= 0x39 }
  }

  /// Returns whether a line has a hash in a format of crypt(5) or htpasswd.
  private static func hasPasswordHash(_ line: Substring) -> Bool {
    ["$2a$", "$2b$", "$2y$", "$5$", "$6$", "$y$", "$apr1$", "$argon2"].contains {
      line.contains($0)
    }
  }
}
