package import HelixModel
import HelixPlan
package import HelixSpec

extension CrashLoop {
  private static let maximumLineLength = 400

  /// Returns the crash loop diagnostic shown by `plan` and `status`, including the cause if known.
  package func diagnostic(
    on member: K3sCluster.Member, _ role: K3sNodeRole, in cluster: K3sCluster
  ) -> Diagnostic {
    let known = JoinDiagnosis.knownErrors.first { fatalLine.contains($0.pattern) }
    let logs: Remedy = "check the logs: \(.logs(of: member.host))"
    let advice = known?.remedy(on: member.host)
    return Diagnostic(
      "\(Self.marker) on \(member.host)",
      reason: (known.map { "\($0.cause); " } ?? "")
        + lastExitDescription(with: cluster.settings(of: member.host, role)),
      remedy: advice.map { $0.commands.contains { $0 != .apply } ? $0 : "\($0); \(logs)" } ?? logs,
      at: member.place)
  }

  /// Returns the fatal log line, or a notice if the line may contain part of a secret argument.
  ///
  /// `FatalLine` redacts only complete values.
  private func lastExitDescription(with settings: K3sSettings) -> String {
    let keys = settings.keysWithSecrets.filter { K3sFlags[$0]?.secrecy != .always }
    guard keys.isEmpty else {
      return
        "the log line is not shown, because it may quote a secret in \(keys.joined(separator: ", "))"
    }
    let text: String = RejectedArguments.hidden(in: plainLines(fatalLine).joined(separator: " "))
    let line = RedactedText(text).description
    return
      "last exit: \(line.prefix(Self.maximumLineLength))\(line.count > Self.maximumLineLength ? "…" : "")"
  }
}
