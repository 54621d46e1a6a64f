import HelixModel

/// An HTML fragment that treats string literals as markup and escapes all interpolated text.
///
/// The escaping is safe in element content and in quoted attributes.
struct Markup: ExpressibleByStringInterpolation {
  let html: String

  init(stringLiteral value: String) { html = value }
  init(stringInterpolation: StringInterpolation) { html = stringInterpolation.html }

  /// Creates markup from one of the program's own resources.
  init(resource: ScriptSource) { html = resource.text }

  struct StringInterpolation: StringInterpolationProtocol {
    fileprivate var html = ""

    init(literalCapacity: Int, interpolationCount: Int) {}

    mutating func appendLiteral(_ literal: String) { html += literal }

    mutating func appendInterpolation(_ text: String) {
      for scalar in printable(text).unicodeScalars {
        switch scalar {
        case "&", "<", ">", "\"", "'": html += "&#\(scalar.value);"
        // Escape bidirectional control characters, which could reorder the displayed text.
        case _ where scalar.properties.isBidiControl:
          html += "\\u{\(String(scalar.value, radix: 16))}"
        default: html.unicodeScalars.append(scalar)
        }
      }
    }

    mutating func appendInterpolation(html markup: Markup) { html += markup.html }

    mutating func appendInterpolation(html parts: [Markup]) {
      for part in parts { html += part.html }
    }

    /// Appends a fraction as a CSS percentage.
    mutating func appendInterpolation(percent fraction: Double) {
      html += "\((min(max(0, fraction), 1) * 100_000).rounded() / 1000)%"
    }
  }

  /// Returns multiline text as a preformatted block.
  static func block(_ text: String) -> Markup {
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    return "<pre>\(html: lines.map { "<span>\(String($0))</span>" })</pre>"
  }
}
