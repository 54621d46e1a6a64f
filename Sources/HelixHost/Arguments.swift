package import HelixModel
package import HelixSpec

/// Typed access to a task's arguments, which are already checked by name and type.
package struct Arguments {
  private let call: TaskCall

  package init(_ call: TaskCall) { self.call = call }

  /// Where an argument's value stands; the task's own place when it is not given.
  package func location(of name: String) -> SourceLocation {
    call.arguments[name]?.location ?? call.location
  }

  /// What is wrong with an argument, at its place.
  func mistake(
    in name: String, _ summary: String, reason: String? = nil, remedy: String? = nil,
    delegation: Diagnostic.Delegation = .never
  ) -> Diagnostics {
    Diagnostics(
      Diagnostic(summary, reason: reason, remedy: remedy, at: location(of: name))
        .delegated(delegation))
  }

  /// A text argument; numbers and truth values are told as YAML writes them.
  package func text(_ name: String) -> String? {
    guard let node = call.arguments[name] else { return nil }
    return switch node.value {
    case .text(let text): text
    case .integer(let number): String(number)
    case .number(let number): String(number)
    case .bool(let truth): truth ? "true" : "false"
    case .null, .sensitive, .list, .mapping: nil
    }
  }

  /// A text argument of which parts may be secret.
  package func written(_ name: String) -> TemplateText? {
    if case .sensitive(let text) = call.arguments[name]?.value { return text }
    return text(name).map { TemplateText($0) }
  }

  /// A text argument that the module's spec requires.
  package func required(_ name: String) throws(Diagnostics) -> String {
    guard let text = text(name), !text.isEmpty else {
      throw mistake(in: name, "\"\(name)\" is empty", remedy: "give it a value")
    }
    return text
  }

  package func bool(_ name: String) -> Bool? {
    if case .bool(let truth) = call.arguments[name]?.value { truth } else { nil }
  }

  /// One text, or a list of them.
  package func texts(_ name: String) -> [String] {
    guard let node = call.arguments[name] else { return [] }
    return node.list?.compactMap(\.text) ?? text(name).map { [$0] } ?? []
  }

  /// Permissions, in octal digits or symbols.
  ///
  /// YAML reads an unquoted `0644` as the number 420, which is the mode that was meant.
  package func permissions(_ name: String) throws(Diagnostics) -> FilePermissions? {
    guard let node = call.arguments[name] else { return nil }
    let text =
      if case .integer(let number) = node.value { String(number, radix: 8) } else { node.text }
    guard let permissions = text.flatMap(FilePermissions.init) else {
      throw mistake(
        in: name, "\"\(self.text(name) ?? "")\" is not a supported file mode",
        remedy: "write four octal digits in quotation marks, for example \"0644\", or symbols as in"
          + " \"u=rw,go=r\"")
    }
    return permissions
  }

  /// An absolute path on the host, in the one form that names its place: two tasks with one path
  /// speak of one thing.
  package func path(_ name: String) throws(Diagnostics) -> String {
    let path = try required(name)
    guard path.hasPrefix("/"), !path.utf8.contains(where: { $0 == 0 || $0 == 10 || $0 == 13 })
    else {
      throw mistake(
        in: name, "\"\(path)\" is not an absolute path", remedy: "begin it with /",
        delegation: path.hasPrefix("~") || path.contains("$") ? .always : .never)
    }
    let names = path.split(separator: "/")
    guard !names.contains("."), !names.contains("..") else {
      throw mistake(
        in: name, "\"\(path)\" contains . or ..", reason: "its target depends on links",
        remedy: "write the path without them", delegation: .always)
    }
    return "/" + names.joined(separator: "/")
  }
}
