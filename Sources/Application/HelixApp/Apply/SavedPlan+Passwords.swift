package import FoundationEssentials
import HelixCluster
package import HelixModel
import HelixPlan

/// Keeps plaintext passwords out of a plan's document; `apply` plans again, and takes them from that plan.
extension SavedPlan {
  /// Returns the JSON document, with a numbered placeholder for each plaintext password.
  package func redactedDocument(_ commands: (any CommandRenderer)? = nil) throws -> Data {
    let document = try jsonDocument(commands)
    guard !NumberedPasswords.ranges(in: Array(document)).isEmpty else { return document }
    // Keep the request, because `apply` would plan with its placeholders and write them to the hosts.
    var copy = self
    copy.plan = try decoder.decode(Plan.self, from: NumberedPasswords(plan).redactedJSON)
    return try copy.jsonDocument(commands)
  }

  /// Returns the saved plan with the passwords of the current plan in place of its placeholders.
  ///
  /// If the numbers have shifted, the steps differ from the current ones, and the plan is refused as stale.
  func restoringPasswords(from current: Plan) throws -> SavedPlan {
    var json = String(decoding: try plan.jsonLine(), as: UTF8.self)
    guard json.contains(NumberedPasswords.prefix) else { return self }
    for (password, placeholder) in try NumberedPasswords(current).placeholders {
      json = json.replacing(placeholder, with: String(decoding: password, as: UTF8.self))
    }
    var copy = self
    copy.plan = try decoder.decode(Plan.self, from: Data(json.utf8))
    return copy
  }
}

/// The JSON of a plan, with its plaintext passwords numbered in the order of their first use.
///
/// Fingerprints would make a plan without secrets depend on the fingerprint key of one machine.
private struct NumberedPasswords {
  static let prefix = "‹password-"

  private(set) var redactedJSON = Data()
  /// The placeholder of each JSON-escaped password.
  private(set) var placeholders: [[UInt8]: String] = [:]

  init(_ plan: Plan) throws {
    let json = Array(try plan.jsonLine())
    var end = 0
    for range in Self.ranges(in: json) where range.lowerBound >= end {
      let password = Array(json[range])
      let placeholder = placeholders[password] ?? "\(Self.prefix)\(placeholders.count + 1)›"
      placeholders[password] = placeholder
      redactedJSON.append(contentsOf: json[end..<range.lowerBound])
      redactedJSON.append(contentsOf: Array(placeholder.utf8))
      end = range.upperBound
    }
    redactedJSON.append(contentsOf: json[end...])
  }

  static func ranges(in json: [UInt8]) -> [Range<Int>] {
    var found = URLLogins.ranges(in: json, isJSON: true)
    let item = Array(#"\n  - "#.utf8)
    var position = 0
    while position + item.count < json.count {
      if json[position] == 0x5C, json[position + 4] == 0x2D, json[position...].starts(with: item),
        let value = credential(inArgument: json[(position + item.count)...])
      {
        found.append(value)
      }
      position += json[position] == 0x5C ? 2 : 1
    }
    return found.sorted { $0.lowerBound < $1.lowerBound }
  }

  /// Returns the value of an item of config.yaml such as `oidc-client-secret=VALUE`, up to the end of its line.
  private static func credential(inArgument json: ArraySlice<UInt8>) -> Range<Int>? {
    var rest = json
    while let byte = rest.first, byte != UInt8(ascii: "\""), !rest.starts(with: #"\n"#.utf8) {
      rest = rest.dropFirst(byte == UInt8(ascii: "\\") ? 2 : 1)
    }
    let line = json[..<rest.startIndex]
    let text = String(decoding: line, as: UTF8.self)
    guard let sign = line.dropLast().firstIndex(of: UInt8(ascii: "=")), !text.contains("‹"),
      SettingCredentials.isCredential(text, of: "kube-apiserver-arg")
    else { return nil }
    return sign + 1..<line.endIndex
  }
}
