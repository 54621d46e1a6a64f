import Foundation
import TestSupport

/// Runs a command and returns its stdout without surrounding newlines; throws on a nonzero exit status.
func output(of program: String, _ arguments: [String], input: String = "") throws -> String {
  let result = try run(program, arguments, input: input)
  guard result.status == 0 else { throw CommandFailed(line: arguments, output: result.all) }
  return result.output.trimmingCharacters(in: .newlines)
}

struct CommandFailed: Error {
  let line: [String]
  let output: String
}
