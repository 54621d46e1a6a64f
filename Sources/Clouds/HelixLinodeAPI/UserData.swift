package import HelixModel

/// The multipart MIME document that cloud-init runs at the first boot of a pool machine.
package enum UserData {
  /// The placeholder that `helix-autoscaler` replaces with a join token.
  package static let joinTokenPlaceholder = "@HELIX_JOIN_TOKEN@"
  /// The maximum size before encoding, as enforced by Linode's own cluster provider.
  ///
  /// The API documentation is contradictory: "65535 bytes, or about 16kb encoded".
  package static let maximumSize = 16_384
  private static let boundary = "==helix-infra=="
  private static let partHeader = "Content-Type: text/plain"

  /// Returns the document; cloud-init detects the format of each part from its first line.
  package static func document(_ parts: [(name: String, text: TemplateText)]) -> TemplateText {
    var text: TemplateText =
      "Content-Type: multipart/mixed; boundary=\"\(boundary)\"\nMIME-Version: 1.0\n\n"
    for (name, part) in parts {
      text = """
        \(text)--\(boundary)
        \(partHeader)
        Content-Disposition: attachment; filename="\(name)"

        \(part)

        """
    }
    return TemplateText(joining: text.followed(by: "--\(boundary)--\n").parts)
  }

  /// Returns the document with each part that is not ASCII encoded as quoted-printable, which adds few bytes.
  ///
  /// cloud-init discards or corrupts such a part otherwise (cloudinit/util.py, `fully_decoded_payload`). This applies to
  /// the final text, because secrets and the join token must be filled in first.
  static func encoded(_ document: [UInt8]) -> [UInt8] {
    let delimiter = Array("\n--\(boundary)".utf8)
    let header = Array("\n\(partHeader)".utf8)
    let parts = document.split(separator: delimiter, omittingEmptySubsequences: false)
    let encoded = parts.map { (part: ArraySlice<UInt8>) -> [UInt8] in
      guard part.starts(with: header), part.contains(where: { $0 > 127 }),
        let gap = part.firstRange(of: Array("\n\n".utf8))
      else { return Array(part) }
      let encoding = Array("; charset=\"utf-8\"\nContent-Transfer-Encoding: quoted-printable".utf8)
      let otherHeaders = Array(part[..<gap.upperBound].dropFirst(header.count))
      let body = part[gap.upperBound...].flatMap { (byte: UInt8) -> [UInt8] in
        guard byte > 127 || byte == UInt8(ascii: "=") else { return [byte] }
        return Array("=\(String(byte, radix: 16, uppercase: true))".utf8)
      }
      return header + encoding + otherHeaders + body
    }
    return Array(encoded.joined(separator: delimiter))
  }

  /// Returns the size of a document, counting each secret and apply-time value with the size of its name.
  package static func estimatedSize(of document: TemplateText) -> Int {
    let bytes = document.parts.flatMap { (part: TemplateText.Part) -> [UInt8] in
      let text = Array(TemplateText(parts: [part]).displayText.utf8)
      if case .literal = part { return text }
      return text.map { _ in UInt8(ascii: "x") }
    }
    return encoded(bytes).count
  }

  /// Throws if the size exceeds Linode's limit.
  package static func check(size: Int, of pool: String) throws(Diagnostic) {
    guard size > maximumSize else { return }
    throw Diagnostic(
      "the user data of pool \(pool) is too large (\(size) bytes)",
      reason: "Linode allows at most \(maximumSize) bytes",
      remedy:
        "shorten the user-data file named in linode.yaml, or have it download the rest at boot")
  }
}
