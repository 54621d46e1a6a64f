package import HelixModel
package import HelixSpec
import HelixTemplates

/// Typed access to a task's arguments.
///
/// The argument names and types have already been validated.
package struct Arguments {
  private let call: TaskCall

  package init(_ call: TaskCall) { self.call = call }

  /// Returns the location of an argument's value, or of the task if the argument is absent.
  package func location(of name: String) -> SourceLocation {
    call.arguments[name]?.location ?? call.location
  }

  /// Returns an error at the location of an argument.
  func error(
    in name: String, _ summary: String, reason: String? = nil, remedy: Remedy? = nil,
    delegation: Delegation = .never
  ) -> Diagnostics {
    Diagnostics(
      Diagnostic(summary, reason: reason, remedy: remedy, at: location(of: name))
        .delegated(delegation))
  }

  /// Returns a string argument; numbers and Booleans are converted to their YAML form.
  package func text(_ name: String) -> String? {
    guard let node = call.arguments[name] else { return nil }
    return switch node.value {
    case .text(let text): text
    case .integer(let number): String(number)
    case .number(let number): String(number)
    case .bool(let flag): flag ? "true" : "false"
    case .null, .sensitive, .list, .mapping: nil
    }
  }

  /// Returns a string argument that may contain secrets.
  package func templateText(_ name: String) -> TemplateText? {
    if case .sensitive(let text) = call.arguments[name]?.value { return text }
    return text(name).map { TemplateText($0) }
  }

  /// Returns a required string argument, which must not be empty.
  package func required(_ name: String) throws(Diagnostics) -> String {
    guard let text = text(name), !text.isEmpty else {
      throw error(in: name, "\"\(name)\" must not be empty", remedy: "set a value")
    }
    return text
  }

  package func bool(_ name: String) -> Bool? {
    if case .bool(let flag) = call.arguments[name]?.value { flag } else { nil }
  }

  /// Returns an argument that is either one string or a list of strings.
  package func texts(_ name: String) -> [String] {
    guard let node = call.arguments[name] else { return [] }
    return node.list?.compactMap(\.text) ?? text(name).map { [$0] } ?? []
  }

  /// Parses an octal or symbolic file mode.
  ///
  /// YAML parses an unquoted `0644` as the integer 420, which is the intended mode.
  package func permissions(_ name: String) throws(Diagnostics) -> FilePermissions? {
    guard let node = call.arguments[name] else { return nil }
    let text =
      if case .integer(let number) = node.value { String(number, radix: 8) } else { node.text }
    guard let permissions = text.flatMap(FilePermissions.init) else {
      throw error(
        in: name, "\"\(self.text(name) ?? "")\" is not a supported file mode",
        remedy: "use four octal digits in quotes, such as \"0644\", or a symbolic mode such as"
          + " \"u=rw,go=r\"")
    }
    guard !permissions.mixesClassesAndPermissions, permissions.isIdempotent else {
      throw error(
        in: name, "the symbolic mode \"\(text ?? "")\" is not supported",
        reason: permissions.mixesClassesAndPermissions
          ? "it combines u, g or o with other permissions in one operation"
          : "applying it a second time can change the mode again",
        remedy: "use four octal digits in quotes, such as \"0644\"", delegation: .always)
    }
    return permissions
  }

  /// Returns a normalized absolute path, so that tasks for the same file get the same address.
  package func path(_ name: String) throws(Diagnostics) -> String {
    let path = try required(name)
    guard path.hasPrefix("/"), !path.utf8.contains(where: { $0 == 0 || $0 == 10 || $0 == 13 })
    else {
      throw error(
        in: name, "\"\(path)\" is not an absolute path", remedy: "start the path with /",
        delegation: .always)
    }
    let names = path.split(separator: "/")
    guard !names.contains("."), !names.contains("..") else {
      throw error(
        in: name, "\"\(path)\" contains . or ..",
        reason: "the resolved path would depend on symlinks",
        remedy: "remove the . and .. components from the path", delegation: .always)
    }
    return "/" + names.joined(separator: "/")
  }
}
