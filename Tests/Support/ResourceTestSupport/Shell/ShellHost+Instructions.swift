import HelixModel
import HelixPlan
import TestSupport

extension ShellHost {
  /// Runs an instruction's script without `set -eu`.
  func run(_ instruction: Instruction) throws -> ProcessResult {
    switch instruction {
    case .run(let script): try run(script: script)
    case .launch(let launch): try run(script: launch.script)
    case .wait(let wait): try run(script: wait.script)
    default: throw Diagnostic("the instruction has no script")
    }
  }

  /// Runs instructions with `set -eu`, as the executor does, and stops at the first failure.
  ///
  /// The value of a secret is its name followed by `-value`.
  func apply(_ instructions: [Instruction]) throws -> ProcessResult {
    var result = try run(script: "true")
    for instruction in instructions where result.status == 0 {
      let script: String
      switch instruction {
      case .run(let text): script = text
      case .launch(let launch): script = launch.script
      case .wait(let wait): script = wait.script
      case .write(let file):
        try write(renderedText(file.content), to: String(file.path.dropFirst()))
        continue
      case .learn(_, let text):
        // The executor keeps the output to itself.
        if case let learned = try apply(text), learned.status != 0 { result = learned }
        continue
      case .feed(let feed):
        try write(renderedText(feed.input), to: "stdin")
        script = "exec <\"$ROOT/stdin\"\n\(feed.script)"
      default: throw Diagnostic("the instruction has no script")
      }
      result = try apply(script)
    }
    return result
  }

  private func renderedText(_ text: TemplateText) throws -> String {
    try text.parts.map { part -> String in
      switch part {
      case .literal(let literal): literal
      case .secret(let name): "\(name.withoutCodings.rawValue)-value"
      case .coded(let inner, let coding): coding.applied(to: try renderedText(inner)) ?? ""
      case .learned: throw Diagnostic("the text has a part that cannot be filled in")
      }
    }.joined()
  }

}
