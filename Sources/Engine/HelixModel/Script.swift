/// A POSIX shell script or an awk program, as a list of texts and the libraries between them.
///
/// A short script is a string literal, which includes a library through interpolation. Any other is a file in a module's
/// `Scripts` directory, for which the plugin EmbedScripts generates a constant or a function: `etcd-api.sh` is
/// `Script.etcdAPI`. The file can be linted, because only whole unindented lines stand for something else:
///
/// | line in the file | becomes |
/// |---|---|
/// | `node_name=${node_name?}` | the parameter `nodeName`, quoted; a prefix `helix_` is not part of the label |
/// | `name=$(cat program.awk)` | `name=` and that awk program, quoted |
/// | `set -- "$@"` | the parameter `arguments`, quoted |
/// | `. library.sh` | that library |
/// | `. library.sh # from the caller` | the parameter `library` |
/// | `# comment`, also indented | nothing |
///
/// Comments are removed, so editing a comment does not change saved plans or the files on hosts. Comments and empty
/// lines are also removed inside a here-document or a quoted string, so pass such text as an input. Secrets are never
/// inputs; they reach a script through stdin.
///
/// Events and errors show a `run` instruction by its first comment, so run a file with `.run(titled:_:)`.
package struct Script: Sendable, Hashable {
  fileprivate enum Part: Sendable, Hashable {
    case text(String)
    case library(ScriptLibrary)
  }

  private let parts: [Part]

  package init(_ text: String) { parts = [.text(text)] }

  package init(_ library: ScriptLibrary) { parts = [.library(library)] }

  package init(variable name: String, _ value: any ScriptInput) {
    self.init("\(name)=\(shellQuoted(value.scriptText))")
  }

  package init(arguments: [String]) {
    self.init((["set --"] + arguments.map(shellQuoted)).joined(separator: " "))
  }

  /// Joins scripts with line breaks.
  package init(lines: [Script]) {
    parts = Array(lines.map(\.parts).joined(separator: [.text("\n")]))
  }

  /// The text up to the first line break or library.
  package var firstLine: Substring {
    if case .text(let text) = parts.first { text.prefix { $0 != "\n" } } else { "" }
  }

  /// Returns the texts in order, with each library at its first use unless it is already `loaded`, and adds it there.
  package func linked(loaded: inout [ScriptLibrary]) -> [String] {
    var texts: [String] = []
    for part in parts {
      switch part {
      case .text(let text): texts.append(text)
      case .library(let library) where !loaded.contains(library):
        loaded.append(library)
        texts += library.script.linked(loaded: &loaded)
      case .library: break
      }
    }
    return texts
  }
}

/// Returns the text of a script, with each of its libraries once.
package func renderScript(_ script: Script) -> String {
  var loaded: [ScriptLibrary] = []
  return script.linked(loaded: &loaded).joined()
}

/// A script that defines functions or variables, and runs only once however often it is included.
///
/// It includes the libraries that it calls. One without inputs needs no Swift code, and one with constant inputs is
/// declared once in an extension of this type. If its inputs depend on the run, the caller passes it.
package struct ScriptLibrary: Sendable, Hashable {
  fileprivate let script: Script

  package init(_ script: Script) { self.script = script }
}

/// The exact content of a file in a `Scripts` directory that is used as it is, such as a style sheet.
package struct ScriptSource: Sendable {
  package let text: String
  /// The value for each `@name@` in a script that is installed on hosts.
  package let inputs: [String: String]

  package init(_ text: String, inputs: [String: String] = [:]) {
    self.text = text
    self.inputs = inputs
  }
}

// MARK: - Literals

extension Script: ExpressibleByStringInterpolation {
  package struct StringInterpolation: StringInterpolationProtocol {
    fileprivate var parts: [Part] = []

    package init(literalCapacity: Int, interpolationCount: Int) {}

    package mutating func appendLiteral(_ text: String) { parts.append(.text(text)) }
    package mutating func appendInterpolation(_ script: Script) { parts += script.parts }
    package mutating func appendInterpolation(_ library: ScriptLibrary) {
      parts.append(.library(library))
    }
    package mutating func appendInterpolation(_ value: some Any) { parts.append(.text("\(value)")) }
  }

  package init(stringLiteral text: String) { self.init(text) }
  package init(stringInterpolation: StringInterpolation) { parts = stringInterpolation.parts }
}

// A `String` could repeat a library. These are deprecated, because an unavailable overload would never be selected.
extension DefaultStringInterpolation {
  @available(*, deprecated, message: "make the literal a Script, or pass it to renderScript")
  package mutating func appendInterpolation(_ script: Script) {
    appendLiteral(renderScript(script))
  }

  @available(*, deprecated, message: "make the literal a Script, or pass it to renderScript")
  package mutating func appendInterpolation(_ library: ScriptLibrary) {
    appendLiteral(renderScript(Script(library)))
  }
}

// MARK: - Inputs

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
