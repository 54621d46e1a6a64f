import HelixModel
import HelixSecrets

/// A self-contained HTML page.
///
/// The page embeds the stylesheet Scripts/report.css and the filter script Scripts/report.js.
struct ReportPage {
  let title: String
  let body: [Markup]

  /// The search field that filters the page.
  ///
  /// It matches each `.group` element by its `.name` and `.item` descendants.
  static let filter: Markup = """
    <p class="filter"><label>Filter <input type="search" id="filter" placeholder="host or text"></label>
    <output id="matches" for="filter"></output></p>

    """

  var html: String {
    let page: Markup = """
      <!doctype html>
      <html lang="en">
      <head>
      <meta charset="utf-8">
      <meta http-equiv="Content-Security-Policy" content="\(Self.contentSecurityPolicy)">
      <meta name="viewport" content="width=device-width, initial-scale=1">
      <title>\(title)</title>
      <style>\(html: Markup(resource: .reportCss))</style>
      </head>
      <body>
      <main>
      <h1>\(title)</h1>
      \(html: body)</main>
      <script>\(html: Markup(resource: .reportJs))</script>
      </body>
      </html>

      """
    return page.html
  }

  /// The Content Security Policy, which blocks all requests and allows only the page's own script.
  private static var contentSecurityPolicy: String {
    let digest: [UInt8] = sha256Digest(of: Array(ScriptSource.reportJs.text.utf8))
    return
      "default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-\(Base64.encode(digest))'"
  }

  /// Returns a section with a heading, or empty markup if `content` is empty.
  static func section(_ heading: String, id: String, _ content: [Markup]) -> Markup {
    content.isEmpty
      ? "" : "<section id=\"\(id)\">\n<h2>\(heading)</h2>\n\(html: content)</section>\n"
  }
}
