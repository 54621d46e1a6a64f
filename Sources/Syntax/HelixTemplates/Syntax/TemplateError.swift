internal import HelixModel

/// A range in a template, measured in Unicode scalars.
struct Span: Hashable, Sendable {
  var start: Int
  var end: Int

  /// Returns the span from the start of `first` to the end of `last`.
  static func ... (first: Span, last: Span) -> Span { Span(start: first.start, end: last.end) }
}

/// A template error that has not yet been mapped to a source location.
struct TemplateError: Error {
  var summary: String
  var reason: String?
  var remedy: Remedy?
  /// The position of the error; nil if the throwing code, such as a filter, has no access to the template.
  var span: Span?
  var delegation = Delegation.never

  init(_ summary: String, reason: String? = nil, remedy: Remedy? = nil, at span: Span? = nil) {
    self.summary = summary
    self.reason = reason
    self.remedy = remedy
    self.span = span
  }

  /// Returns the error marked for delegation, because Ansible supports the construct.
  func delegated(_ delegation: Delegation = .always) -> TemplateError {
    var error = self
    error.delegation = delegation
    return error
  }
}

/// A template's text and origin.
struct TemplateSource: Sendable {
  let text: String
  let origin: TextOrigin

  /// Converts an error to a diagnostic with a source location.
  func diagnostic(_ error: TemplateError, at span: Span) -> Diagnostic {
    Diagnostic(
      error.summary, reason: error.reason, remedy: error.remedy,
      at: location(of: error.span ?? span)
    ).delegated(error.delegation)
  }

  /// Maps a span to its location in the source file; called only for diagnostics.
  func location(of span: Span) -> SourceLocation {
    origin.location(of: span.start..<max(span.start, span.end), in: text)
  }
}
