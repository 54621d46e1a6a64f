import HelixModel
import TestSupport

/// A remote `sleep` command, identifiable by its random duration.
struct RemoteSleepCommand {
  private let mark = UInt32.random(in: 1_000_000...9_999_999)

  var command: String { "sleep \(mark)" }

  /// Waits for the process to start; returns false on timeout.
  func waitUntilRunning(_ shell: any Shell) async throws -> Bool {
    try await waitForProcessState("^[s]leep.\(mark)", shell) { $0 }
  }

  /// Waits for the process and its parent shells to exit; returns false on timeout.
  func waitUntilExited(_ shell: any Shell) async throws -> Bool {
    try await waitForProcessState("[s]leep.\(mark)", shell) { !$0 }
  }

  /// Polls the process list until the condition holds.
  ///
  /// The brackets in `pattern` keep the search command from matching itself.
  private func waitForProcessState(
    _ pattern: String, _ shell: any Shell, _ isRight: (Bool) -> Bool
  ) async throws -> Bool {
    let search = Command("grep -lsa '\(pattern)' /proc/[0-9]*/cmdline", become: .never)
    return try await eventually { isRight(try await !shell.run(search).output.isEmpty) }
  }
}
