internal import HelixModel

/// The value of an expression during evaluation.
enum Operand {
  case value(Value)
  /// An unrendered list or mapping, whose elements can be templates.
  case unrendered(YAMLNode, any VariableScope, name: String)
  case scope(any VariableScope)
  case undefined(Undefined)
}

/// An undefined value, whose diagnostic is built only when needed.
struct Undefined {
  enum Kind {
    case variable(String)
    case key(String)
    case position(Int, count: Int)
    /// A Python method.
    case method(String)
    case member(String, of: String)
  }

  var kind: Kind
  var span: Span
  /// The template that contains the reference.
  var source: TemplateSource
  /// An undecrypted file that may define the name.
  var undecryptedFile: String?
  /// Returns the defined names, for spelling suggestions.
  var definedNames: () -> [String]

  /// A secret reference that replaces the undefined name, assuming that `undecryptedFile` defines the name.
  var assumedSecretName: SecretName? {
    switch kind {
    case .variable(let name), .key(let name):
      undecryptedFile.map { SecretName.vaulted(file: $0).entry(name) }
    default: nil
    }
  }

  func diagnostic(in renderer: Renderer) -> Diagnostic {
    let error: TemplateError = self.error {
      renderer.allowsSuggestion(for: $0) ? definedNames() : []
    }
    return source.diagnostic(error.delegated(delegation), at: span)
  }

  private var delegation: Delegation {
    switch kind {
    case .method: .always
    case .variable(let name) where Self.templateVariables.contains(name): .always
    default: .afterOthers
    }
  }

  /// The variables that Ansible's `template` action defines (_internal/_templating/_template_vars.py).
  private static let templateVariables: Set<String> = [
    "template_destpath", "template_fullpath", "template_host", "template_mtime", "template_path",
    "template_run_date", "template_uid",
  ]

  private func error(candidates: (String) -> [String]) -> TemplateError {
    switch kind {
    case .variable(let name):
      TemplateError(
        "undefined variable \"\(name)\"",
        remedy: correction(of: name, among: candidates(name))
          ?? "define it, or use \(name) | default(…)")
    case .key(let name):
      TemplateError(
        "this value has no key \"\(name)\"",
        remedy: suggestion(for: name, among: candidates(name)) ?? "add it, or use … | default(…)")
    case .position(let position, let count):
      TemplateError(
        "list index \(position) is out of range",
        reason: count == 1
          ? "the list has one element" : "the list has \(count) elements, and indexes start at 0",
        remedy: "correct the index, or use … | default(…)")
    case .method(let name):
      TemplateError(
        "\".\(name)\" is a method in Jinja2, not a key",
        reason: "helix-infra supports filters, but not functions, lookups or methods",
        remedy: "use ['\(name)'] to read a key with that name")
    case .member(let name, let type):
      TemplateError(
        "\(type) has no attribute \"\(name)\"",
        remedy: "check that the value is a mapping, or use … | default(…)")
    }
  }
}
