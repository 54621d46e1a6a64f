package import Foundation
package import Testing

/// Runs helix-infra in one project directory with one environment: `try helix("plan", "--json")`.
package struct HelixCommand: Sendable {
  private let command: [String]
  private let directory: URL?
  private var environment: [String: String]
  private let check: @Sendable ([String], ProcessResult) -> Void

  /// Creates a command.
  ///
  /// - Parameters:
  ///   - command: The words before the arguments, for a test that starts helix-infra through another program.
  ///   - directory: The working directory.
  ///   - environment: The complete environment; nothing else is inherited.
  ///   - check: Expectations for the arguments and result of every run; `start` skips them.
  package init(
    _ command: [String] = [helixInfra], in directory: URL? = nil,
    environment: [String: String] = ProcessInfo.processInfo.environment,
    check: @escaping @Sendable ([String], ProcessResult) -> Void = { _, _ in }
  ) {
    self.command = command
    self.directory = directory
    self.environment = environment
    self.check = check
  }

  /// Returns a copy that adds or replaces environment variables.
  package func with(_ variables: [String: String]) -> HelixCommand {
    var copy = self
    copy.environment.merge(variables) { $1 }
    return copy
  }

  /// Runs helix-infra and waits for it to exit.
  package func callAsFunction(_ arguments: String...) throws -> ProcessResult {
    try self(arguments)
  }

  /// Runs helix-infra with `input` on stdin and waits for it to exit.
  package func callAsFunction(_ arguments: [String], input: String = "") throws -> ProcessResult {
    let result = try start(arguments, input: input).finish()
    check(arguments, result)
    return result
  }

  /// Runs helix-infra and requires it to succeed.
  @discardableResult
  package func require(
    _ arguments: String..., sourceLocation: SourceLocation = #_sourceLocation
  ) throws -> ProcessResult {
    try require(arguments, sourceLocation: sourceLocation)
  }

  /// Runs helix-infra with a list of arguments, and requires it to succeed.
  @discardableResult
  package func require(
    _ arguments: [String], sourceLocation: SourceLocation = #_sourceLocation
  ) throws -> ProcessResult {
    let result = try self(arguments)
    try #require(result.status == 0, "\(arguments): \(result.all)", sourceLocation: sourceLocation)
    return result
  }

  /// Starts helix-infra without waiting for it.
  package func start(_ arguments: String...) throws -> RunningProcess { try start(arguments) }

  /// Starts helix-infra with `input` on stdin, without waiting for it.
  package func start(_ arguments: [String], input: String = "") throws -> RunningProcess {
    try RunningProcess(
      command[0], command.dropFirst() + arguments, in: directory, input: input,
      environment: environment)
  }
}
