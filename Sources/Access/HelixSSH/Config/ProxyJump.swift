import HelixModel

/// A `ProxyJump` value: the parsed last hop, and the raw text of the preceding hops.
struct ProxyJump: Hashable, Sendable {
  let host: String
  let user: String?
  let port: Int?
  /// The preceding hops in connection order, separated by commas.
  let precedingHops: String?

  /// Parses `[user@]host[:port],…`; returns nil if the text is malformed.
  init?(_ text: String) {
    let names = text.split(separator: ",", omittingEmptySubsequences: false)
    let hops = names.compactMap { Hop($0) }
    guard hops.count == names.count, let last = hops.last else { return nil }
    host = last.host
    user = last.user
    port = last.port
    precedingHops = names.count > 1 ? names.dropLast().joined(separator: ",") : nil
  }

  /// One hop, written as `[user@]host[:port]` or as an `ssh://` URI.
  private struct Hop {
    var host: String
    var user: String?
    var port: Int?

    init?(_ text: Substring) {
      let isURI = text.hasPrefix("ssh://")
      var rest = isURI ? text.dropFirst(6) : text
      if let at = isURI ? rest.firstIndex(of: "@") : rest.lastIndex(of: "@") {
        var name = rest[..<at]
        if isURI { name = name.prefix { $0 != ";" } }
        guard !name.isEmpty else { return nil }
        user = isURI ? percentDecoded(String(name).replacing("+", with: " ")) : String(name)
        guard user?.utf8.contains(0) == false else { return nil }
        rest = rest[rest.index(after: at)...]
      }
      if isURI, rest.hasSuffix("/") { rest = rest.dropLast() }
      let end: Substring.Index
      if rest.hasPrefix("[") {
        guard let close = rest.firstIndex(of: "]") else { return nil }
        host = String(rest[rest.index(after: rest.startIndex)..<close])
        end = rest.index(after: close)
      } else {
        end = rest.firstIndex { $0 == ":" || $0 == "/" } ?? rest.endIndex
        host = String(rest[..<end])
      }
      guard !host.isEmpty else { return nil }
      guard end < rest.endIndex else { return }
      guard rest.unicodeScalars[end] == ":" else { return nil }
      let number = rest[rest.index(after: end)...]
      guard !number.isEmpty else { return }
      guard let port = SSHConfigValue.port(String(number)) else { return nil }
      self.port = port
    }
  }
}
