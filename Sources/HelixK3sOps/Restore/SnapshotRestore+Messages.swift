import HelixK3s
import HelixModel

// MARK: - Refusals

extension SnapshotRestore {
  func unreachable(_ host: HostName, _ failure: Diagnostic?) -> Diagnostic {
    Diagnostic(
      "\(host) cannot be reached, so nothing is restored",
      reason:
        "\(failure?.summary ?? "it is silent"); if it still runs, there would be two clusters",
      remedy: "bring \(host) back; if its machine is off for good, add --lost \(host)",
      at: .host(host, address: nil))
  }

  func notInstalled(_ host: HostName) -> Diagnostic {
    Diagnostic(
      "k3s is not installed on \(host)", reason: "a snapshot is restored by k3s itself",
      remedy: "on new machines begin with an empty cluster: helix-infra apply, then restore",
      at: .host(host, address: nil))
  }

  func anotherToken(_ server: K3sCluster.Member) -> Diagnostic {
    Diagnostic(
      "the token of \(cluster.name) does not open \(name)",
      reason:
        "it was saved when another token was in force, which encrypts the cluster's keys in it",
      remedy:
        "give the secret \"\(cluster.token.rawValue)\" the token of that time, begin with an empty"
        + " cluster of that token, and restore there", at: server.place)
  }

  /// The refusal that k3s would also report, but only after all servers are stopped (pkg/etcd/s3).
  var settingsInCluster: Diagnostic {
    Diagnostic(
      "k3s cannot fetch \(name) from S3",
      reason:
        "etcd-s3-config-secret names a Secret, which nobody can read while the cluster is stopped",
      remedy: "copy the snapshot here with the aws CLI, and restore the file")
  }

  func unknown(_ names: [String]) -> Diagnostic {
    Diagnostic(
      "there is no snapshot \"\(name)\"",
      remedy: suggestion(for: name, among: names)
        ?? "see what there is with: helix-infra etcd list")
  }
}

// MARK: - Warnings

extension SnapshotRestore {
  func warnings(_ source: Source) -> [Diagnostic] {
    let others = part == .whole ? cluster.servers.count - 1 : 0
    return [
      source.isRemote && part == .whole ? unchecked : nil,
      source.hasOldKeys ? bringsOldKeys : nil,
      others == 0 ? nil : joinLater(others),
      cluster.rollout.hasCommands ? hooksSkipped : nil,
    ].compactMap(\.self)
  }

  private var unchecked: Diagnostic {
    Diagnostic(
      "\(name) is fetched from S3 when all servers are stopped",
      reason: "its release can only be checked there",
      remedy: "to check it before, copy it here with the aws CLI and restore the file",
      severity: .warning)
  }

  private var bringsOldKeys: Diagnostic {
    Diagnostic(
      "\(name) brings back the certificate authorities and the key of Secrets of its time",
      reason: "they were replaced since, and whoever has taken the old ones could use them again",
      remedy: "when it is restored, rotate them again: helix-infra certificate rotate-ca, and"
        + " helix-infra secrets-encrypt rotate-keys", severity: .warning)
  }

  private var hooksSkipped: Diagnostic {
    Diagnostic(
      "the commands of turns do not run around a restore", reason: "all servers stop at once",
      remedy: "run them yourself if the nodes need them", severity: .warning)
  }

  private func joinLater(_ others: Int) -> Diagnostic {
    Diagnostic(
      "\(others) server\(others == 1 ? " joins" : "s join") again with the next apply",
      reason: "until then etcd has one voter",
      remedy: "when the snapshot is restored, run: helix-infra apply", severity: .warning)
  }
}
