package import HelixModel
package import HelixPlan

/// A k3s service that keeps exiting, as detected by crash-loop.awk.
package struct CrashLoop: Sendable, Hashable {
  /// The line prefix that scripts print to report a crash loop during an apply.
  static let marker = "k3s is in a crash loop"

  /// The log line that explains the last exit, with known secrets redacted by the host.
  let fatalLine: String

  /// kube-router's error for a Node whose InternalIP is on no interface (pkg/utils/node.go).
  static let nodeAddressError = "failed to find interface with specified node ip"

  package var isCausedByNodeAddress: Bool { fatalLine.contains(Self.nodeAddressError) }
}

extension K3sHostState {
  /// A variant of `requestWithoutUpgradingNodes` without the large programs that diagnose a crash loop.
  ///
  /// The caller must repeat the query with the full request if `mayBeCrashLooping` is true.
  package static let requestWithoutCrashLoops = FactRequest(
    id: fact.request.id,
    command: requestWithoutUpgradingNodes.command.replacing(
      "\(ScriptLibrary.crashLoop)\n", with: ""),
    setup: requestWithoutUpgradingNodes.setup)

  /// Returns whether a host has answered `requestWithoutCrashLoops`, and systemd has restarted its k3s.
  package static func mayBeCrashLooping(_ host: HostName, in observation: Observation) -> Bool {
    FactLines(observation.answer(fact.request.id, on: host)?.output ?? "").has("may-crash-loop")
  }
}

extension ScriptLibrary {
  /// Defines `helix_crash_loop` and `helix_is_crash_looping`.
  package static let crashLoop = ScriptLibrary(
    .crashLoop,
    [
      "helix_loop_program": renderScript(.crashLoopAwk),
      "helix_fatal_program": renderScript(.fatalLineAwk),
    ])
}
