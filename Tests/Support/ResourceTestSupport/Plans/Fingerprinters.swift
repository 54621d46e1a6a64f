import Foundation
import HelixModel
import TestSupport
import Testing

/// A fingerprinter that represents each secret as `fp-NAME`, so that fixtures can be written by hand.
struct PlainFingerprints: Fingerprinter {
  let key = SecretValue("key")

  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
    let rendered = text.parts.map { part in
      switch part {
      case .literal(let literal): literal
      case .secret(let name):
        "fp-\((name.splitAtLastCoding.flatMap { $0.coding == .trimmed ? $0.name : nil } ?? name).rawValue)"
      case .learned(let name): "learned-\(name.rawValue)"
      case .coded(let text, let coding): "fp-\(text.displayText)|\(coding.rawValue)"
      }
    }.joined()
    // Multi-line text is hashed, because a fingerprint in a fixture is one word.
    return rendered.contains("\n") ? "fp-\(digest(of: rendered))" : rendered
  }

  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
    // The value of each secret is its name.
    name.rawValue.hasPrefix(prefix) ? "fp-\(name.rawValue.dropFirst(prefix.count))" : nil
  }

  /// Returns the FNV-1a hash, which is sufficient to distinguish the texts of tests.
  func digest(of bytes: [UInt8]) -> String {
    let hash = bytes.reduce(0xcbf2_9ce4_8422_2325 as UInt64) {
      ($0 ^ UInt64($1)) &* 0x100_0000_01b3
    }
    return String(hash, radix: 16)
  }
}

/// Computes digests with sha256sum, as hosts do, so that fixtures can contain the output of real hosts.
struct SHA256Digests: Fingerprinter {
  let key = SecretValue("key")

  /// Returns a readable fingerprint that can be written into a fixture by hand.
  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
    text.plain ?? "of \(text.displayText.split(separator: "\n").joined(separator: "·"))"
  }

  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
    throw Diagnostic("unexpected secret argument")
  }

  func digest(of bytes: [UInt8]) -> String {
    do {
      let file = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
      defer { try? FileManager.default.removeItem(at: file) }
      try Data(bytes).write(to: file)
      return String(try run("sha256sum", [file.path]).output.prefix(64))
    } catch {
      Issue.record(error)
      return ""
    }
  }
}
