/// A `TemplateText` with its secrets and apply-time values (see `LearnedName`) resolved, ready to be written.
package struct FilledText: Sendable {
  package var value: SecretValue
  /// The name of the first apply-time value that is still unknown.
  ///
  /// Unknown values are omitted from `value`.
  package var firstMissingName: LearnedName?
}

extension SecretStore {
  /// Resolves the secrets of a template, and the values that are known only during apply.
  ///
  /// Looks up all secrets even if an apply-time value is missing, so that an unknown secret is reported at plan time.
  ///
  /// - Throws: a `Diagnostic` if a secret is unknown, or is not valid input for a filter applied to it.
  package func fill(
    _ text: TemplateText, learned: [LearnedName: String] = [:]
  ) throws(Diagnostic) -> FilledText {
    var bytes: [UInt8] = []
    var missing: LearnedName?
    for part in text.parts {
      switch part {
      case .literal(let literal): bytes += Array(literal.utf8)
      case .secret(let name): bytes += try self.bytes(of: name)
      case .learned(let name):
        if let value = learned[name] {
          bytes += Array(value.utf8)
        } else {
          missing = missing ?? name
        }
      case .coded(let inner, let coding):
        let filled = try fill(inner, learned: learned)
        missing = missing ?? filled.firstMissingName
        guard let coded = coding.applied(to: filled.value.reveal()) else {
          throw invalidFilterInputError(inner.displayText, coding)
        }
        bytes += coded
      }
    }
    return FilledText(value: SecretValue(bytes), firstMissingName: missing)
  }

  private func bytes(of name: SecretName) throws(Diagnostic) -> [UInt8] {
    if let (inner, coding) = name.splitAtLastCoding {
      guard let coded = coding.applied(to: try bytes(of: inner)) else {
        throw invalidFilterInputError("‹secret \(inner.rawValue)›", coding)
      }
      return coded
    }
    do {
      return try value(of: name).reveal()
    } catch let problem as Diagnostic {
      throw problem
    } catch {
      // Omit the underlying error, because it may contain the secret.
      throw Diagnostic("cannot read the secret \"\(name.rawValue)\"")
    }
  }

  private func invalidFilterInputError(_ shown: String, _ coding: SecretName.Coding) -> Diagnostic {
    switch coding {
    case .decodedFromBase64:
      Diagnostic(
        "\(shown) is not valid base64",
        reason: "the value is decoded from base64 before it is written",
        remedy: "store it in base64, or remove the decoding; the data of a Kubernetes Secret"
          + " is base64, its stringData is not")
    case .asBoolean:
      Diagnostic(
        "\(shown) must be true or false",
        reason: "its encrypted file declares it as a boolean", remedy: "restore the file from git")
    default:
      Diagnostic(
        "\(shown) is not valid UTF-8", reason: "the \(coding.rawValue) filter requires text",
        remedy: "store it in base64")
    }
  }
}

extension SecretName.Coding {
  /// Applies the filter to bytes; returns nil if they are not valid input.
  package func applied(to bytes: [UInt8]) -> [UInt8]? {
    if self == .encodedInBase64 { return Array(Base64.encode(bytes).utf8) }
    guard let text = String(validating: bytes, as: UTF8.self) else { return nil }
    if self == .decodedFromBase64 { return Base64.decode(text.filter { !$0.isWhitespace }) }
    return applied(to: text).map { Array($0.utf8) }
  }

  /// Applies the filter to text; returns nil if it is not valid input.
  package func applied(to text: String) -> String? {
    switch self {
    case .encodedInBase64: Base64.encode(Array(text.utf8))
    case .decodedFromBase64:
      Base64.decode(text.filter { !$0.isWhitespace }).flatMap {
        String(validating: $0, as: UTF8.self)
      }
    // Jinja2's `urlencode` keeps slashes.
    case .encodedForURLs: percentEncodedBytes(of: text, keeping: "/").joined()
    case .quotedForJSON: JSONString.quoted(text, .asciiJSON)
    case .quotedForYAML: JSONString.quoted(text, .asciiYAML)
    case .quotedForShell: Self.quotedForShell(text)
    case .trimmed: text.trimmingWhitespace
    case .asBoolean: ["true": "True", "false": "False"][text.lowercased()]
    }
  }

  /// Quotes text like Python's `shlex.quote`, which treats more characters as safe than `shellQuoted` does.
  private static func quotedForShell(_ text: String) -> String {
    if isPlain(text, and: "_@%+=:,./-"), !text.isEmpty { return text }
    let parts = text.unicodeScalars.split(separator: "'", omittingEmptySubsequences: false)
    return "'" + parts.map { String($0) }.joined(separator: #"'"'"'"#) + "'"
  }
}
