import HelixModel
import HelixRun
import HelixSSH

/// Lists the unknown host keys before a command's first login, and asks whether to trust them.
struct HostKeyReview: Sendable {
  let settings: ConnectionSettings
  /// The hosts whose address is a secret.
  let hidden: Set<HostName>

  /// - Throws: a `Diagnostic` when an accepted key cannot be stored.
  func run(on hosts: [Host], _ provider: SSHShellProvider) async throws(Diagnostic) {
    let remote = hosts.filter { !$0.isLocal && $0.connectionProblems.isEmpty }
    let remaining = try await provider.reviewHostKeys(of: remote) { keys in
      await settings.confirm?(unknownKeysNotice(keys), confirmationQuestion(keys)) ?? false
    }
    guard !remaining.isEmpty else { return }
    var error = unknownKeysDiagnostic(remaining)
    error.reason = "helix-infra logs in only to hosts whose key is in known_hosts or the inventory"
    error.remedy = UnknownHostKey.remedy
    settings.warn(error)
  }

  private func unknownKeysNotice(_ keys: [UnknownHostKey]) -> Diagnostic {
    var notice = unknownKeysDiagnostic(keys)
    notice.severity = .warning
    notice.remedy =
      "compare each fingerprint with the output of this command on the host:"
      + " \(.shell("cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -"))"
    return notice
  }

  private func confirmationQuestion(_ keys: [UnknownHostKey]) -> String {
    let files = keys.compactMap(\.file).uniqued().joined(separator: ", ")
    return "Add \(keys.count == 1 ? "this key" : "these keys") to \(files)?"
  }

  private func unknownKeysDiagnostic(_ keys: [UnknownHostKey]) -> Diagnostic {
    let names = keys.map { key in
      let omitsAddress = hidden.contains(key.host) || key.address == key.host.rawValue
      return "\(key.isJumpHost ? "jump host " : "")\(key.host)"
        + (omitsAddress ? "" : " (\(key.address))")
    }
    let width = names.map { $0.count }.max() ?? 0
    let rows = zip(names, keys).map { name, key in
      name + String(repeating: " ", count: width - name.count + 2) + key.fingerprint
    }.uniqued()
    var list = Diagnostic(
      rows.count == 1 ? "1 host key is unknown" : "\(rows.count) host keys are unknown")
    list.items = rows
    return list
  }
}
