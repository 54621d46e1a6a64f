package import HelixModel
import HelixPlan
package import HelixSpec

/// A k3s service that keeps exiting; Scripts/crash-loop.awk has the definition.
package struct CrashLoop: Sendable, Hashable {
  /// The start of the line with which a script reports a crash loop while apply waits.
  static let marker = "k3s is in a crash loop"
  private static let longestLine = 400

  /// The log line that explains the last exit, without the secrets that the host recognizes.
  let fatalLine: String

  /// Returns the report for plan and status, with the cause if it is a known one.
  package func diagnostic(
    on member: K3sCluster.Member, _ role: K3sNodeRole, in cluster: K3sCluster
  ) -> Diagnostic {
    let known = JoinDiagnosis.knownErrors.first { fatalLine.contains($0.pattern) }
    let logs = "check the logs: \(FixCommand.logs(of: member.host))"
    let advice = known?.remedy(on: member.host)
    return Diagnostic(
      "\(Self.marker) on \(member.host)",
      reason: (known.map { "\($0.cause); " } ?? "")
        + lastExit(with: cluster.settings(of: member.host, role)),
      remedy: advice.map { known?.endsWithCommand == true ? $0 : "\($0); \(logs)" } ?? logs,
      at: member.place)
  }

  /// The host removes whole values, but a component may quote a part of an argument.
  private func lastExit(with settings: K3sSettings) -> String {
    let keys = settings.keysWithSecrets.filter { K3sFlags[$0]?.secrecy != .always }
    guard keys.isEmpty else {
      return
        "the log line is not shown, because it may quote a secret in \(keys.joined(separator: ", "))"
    }
    let line = RedactedText(plainLines(fatalLine).joined(separator: " ")).description
    return "last exit: \(line.prefix(Self.longestLine))\(line.count > Self.longestLine ? "…" : "")"
  }

  /// Returns the wait for the end of a crash loop, in which health checks may pass between two exits.
  static func recovery(of service: String, on host: HostName) -> Wait {
    Wait(
      "\(service) on \(host) has recovered from its crash loop",
      script: """
        \(ScriptLibrary.crashLoop)
        systemctl is-active --quiet \(shellQuoted("\(service).service")) &&
          ! helix_is_crash_looping \(shellQuoted(service))
        """, timeout: HealthGate.timeout, interval: 2, diagnosis: JoinDiagnosis.name)
  }
}

extension ScriptLibrary {
  /// Defines `helix_crash_loop` and `helix_is_crash_looping`.
  static let crashLoop = ScriptLibrary(
    "crash-loop.sh", PackageResources.crash_loop_sh,
    [
      "helix_loop_program": renderScript(PackageResources.crash_loop_awk),
      "helix_fatal_program": renderScript(PackageResources.fatal_line_awk),
    ], using: [.redact])
}
