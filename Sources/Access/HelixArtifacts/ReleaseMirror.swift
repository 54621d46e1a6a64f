internal import FoundationEssentials
internal import HelixModel

/// The URL of a file on a mirror.
struct RemoteFile: Sendable {
  let url: URL
  /// The URL without credentials, for display.
  let displayURL: String
}

/// The validated base URL of a mirror.
struct ReleaseMirror: Sendable {
  private let base: String
  /// The base URL without credentials, for display.
  let displayURL: String

  init(_ text: String) throws(Diagnostic) {
    var trimmed = Substring(text)
    while trimmed.last == "/" { trimmed.removeLast() }
    guard var parts = URLComponents(string: String(trimmed)),
      ["http", "https"].contains(parts.scheme?.lowercased()), parts.host?.isEmpty == false,
      parts.query == nil, parts.fragment == nil
    else { throw Self.invalidURL(text) }
    base = String(trimmed)
    parts.user = nil
    parts.password = nil
    displayURL = parts.string ?? "the mirror"
  }

  /// Returns the URL of a release file, in the layout of GitHub release downloads.
  func remoteFile(of file: String, in release: String) throws(Diagnostic) -> RemoteFile {
    let path = "/\(percentEncoded(release))/\(percentEncoded(file))"
    guard let url = URL(string: base + path) else { throw Self.invalidURL(displayURL) }
    return RemoteFile(url: url, displayURL: displayURL + path)
  }

  private static func invalidURL(_ text: String) -> Diagnostic {
    // Hide a URL that contains "@". It may include a password, which cannot be reliably removed from an invalid URL.
    let shown = text.contains("@") ? "(hidden because it may contain a password)" : "\"\(text)\""
    return Diagnostic(
      "invalid mirror URL \(shown)",
      reason: "files are downloaded from <URL>/<release>/<file> over HTTP or HTTPS",
      remedy:
        "use a URL without a query string, for example \(exampleURL), or set artifacts.folder instead"
    )
  }

  private static let exampleURL = "https://github.com/k3s-io/k3s/releases/download"
}

/// Percent-encodes one URL path segment.
///
/// The `+` in a k3s version is encoded too, because some servers decode it as a space.
func percentEncoded(_ segment: String) -> String {
  percentEncodedBytes(of: segment).joined()
}
