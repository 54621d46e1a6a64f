import HelixModel

extension Style {
  /// Returns a remedy on one line, with commands that act on the run's cluster.
  func text(of remedy: Remedy) -> String { printable(commands.render(remedy).text) }

  /// Returns the lines of a `fix:` that is indented by `indent` columns.
  ///
  /// On a terminal, a long fix is wrapped, and each command gets a line of its own so that it can be pasted.
  func fixLines(_ remedy: Remedy, indent: Int = 0) -> [String] {
    let (label, rendered) = (paint("fix:", .bold), commands.render(remedy))
    let whole = printable(rendered.text)
    guard let width, indent + "fix: ".count + whole.count > width else {
      return ["\(label) \(whole)"]
    }
    let lines = rendered.parts.flatMap { part -> [String] in
      switch part {
      case .command(let command): return [printable(command.line)]
      case .stored(let text): return [printable(text)]
      case .text(let text):
        let prose = printable(text.drop { ";,. ".contains($0) }).trimmingWhitespace
        return prose.isEmpty ? [] : wrapped(prose, width: width - indent - "fix: ".count, indent: 0)
      }
    }
    return ["\(label) \(lines.first ?? "")"] + lines.dropFirst().map { "  \($0)" }
  }
}
