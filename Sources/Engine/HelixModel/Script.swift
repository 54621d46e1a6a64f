/// Renders a POSIX shell script from a module's `Scripts` directory; see docs/decisions/0018.
///
/// The host receives the file with four kinds of unindented lines replaced:
///
/// | line in the file | becomes |
/// |---|---|
/// | `name=${name?}` | `name=` and the quoted input |
/// | `set -- "$@"` | `set --` and the quoted arguments |
/// | `. library.sh` | the rendered library |
/// | `# comment`, also indented | nothing |
///
/// Comments are removed, so editing a comment does not change saved plans or the files on hosts.
///
/// - Precondition: The script declares exactly the given inputs and libraries.
package func renderScript(
  _ source: [UInt8], _ inputs: [String: any ScriptInput] = [:], arguments: [String] = [],
  using libraries: [ScriptLibrary] = []
) -> String {
  let libraries = Dictionary(uniqueKeysWithValues: libraries.map { ($0.name, $0.description) })
  var unused = Set(inputs.keys).union(libraries.keys)
  if !arguments.isEmpty { unused.insert(argumentsLine) }
  func take<Value>(_ name: String, from values: [String: Value]) -> Value? {
    precondition(values[name] != nil, "a script needs \(name)")
    unused.remove(name)
    return values[name]
  }
  var lines: [String] = []
  for bytes in source.split(separator: UInt8(ascii: "\n")) where !isComment(bytes) {
    let line = String(decoding: bytes, as: UTF8.self)
    if let name = inputName(in: bytes), let input = take(name, from: inputs) {
      lines.append("\(name)=\(shellQuoted(input.scriptText))")
    } else if let name = libraryName(in: bytes), let library = take(name, from: libraries) {
      lines.append(library)
    } else if line == argumentsLine {
      unused.remove(argumentsLine)
      lines.append((["set --"] + arguments.map(shellQuoted)).joined(separator: " "))
    } else {
      lines.append(line)
    }
  }
  precondition(unused.isEmpty, "a script does not declare \(unused.sorted())")
  return lines.joined(separator: "\n")
}

/// A library of shell functions shared between scripts.
///
/// Short inline scripts include a library through string interpolation.
package struct ScriptLibrary: Sendable, CustomStringConvertible {
  /// The file name by which scripts include the library.
  let name: String
  /// The rendered functions.
  package let description: String

  package init(
    _ name: String, _ source: [UInt8], _ inputs: [String: any ScriptInput] = [:],
    arguments: [String] = [], using libraries: [ScriptLibrary] = []
  ) {
    self.name = name
    description = renderScript(source, inputs, arguments: arguments, using: libraries)
  }
}

/// A value that a script takes as a variable.
package protocol ScriptInput: Sendable {
  var scriptText: String { get }
}

extension String: ScriptInput {
  package var scriptText: String { self }
}

extension Int: ScriptInput {
  package var scriptText: String { String(self) }
}

extension Bool: ScriptInput {
  /// `true` or `false`, which the shell can run as a condition.
  package var scriptText: String { String(self) }
}

extension HostName: ScriptInput {
  package var scriptText: String { rawValue }
}

private let argumentsLine = #"set -- "$@""#

/// Returns whether the line is a comment.
///
/// A `#!` line does not count, because scripts installed as files need it.
private func isComment(_ line: ArraySlice<UInt8>) -> Bool {
  let text = line.drop { $0 == UInt8(ascii: " ") }
  return text.starts(with: "# ".utf8) || text.elementsEqual("#".utf8)
}

private func inputName(in line: ArraySlice<UInt8>) -> String? {
  guard line.last == UInt8(ascii: "}") else { return nil }
  let name = String(decoding: line.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
  return line.elementsEqual("\(name)=${\(name)?}".utf8) ? name : nil
}

private func libraryName(in line: ArraySlice<UInt8>) -> String? {
  guard line.starts(with: ". ".utf8) else { return nil }
  let name = String(decoding: line.dropFirst(2), as: UTF8.self)
  return name.hasSuffix(".sh") && isPlain(name, and: "-.") ? name : nil
}
