import HelixModel
import HelixPlan

/// Fences off runs that lost the lock: every change sends its run's number, and a host that has
/// seen a higher one refuses it.
package struct Fence: Hashable, Sendable {
  /// One more than any run before had.
  package let number: Int
  /// For people: who runs under it.
  let who: String
  let cluster: String
  /// The hosts of the cluster.
  let members: Set<HostName>

  /// The exit status with which a host refuses a run, because it has seen a newer one.
  static let refused = 87

  /// The first word of the line with the number and the owner of the newer run.
  private static let mark = "helix-fence"

  /// A host outside the cluster may serve several, whose numbers have nothing to do with each other.
  func path(on host: HostName) -> String {
    members.contains(host)
      ? LockQuery.fence : "\(LockQuery.fence)-\(slug(cluster))-\(shortDigest(cluster))"
  }

  /// The start of every script that may change the host; it exits if the host has seen a newer run.
  func prefix(on host: HostName) -> String {
    """
    \(Self.function)
    helix_fence \(number) \(shellQuoted(who)) \(path(on: host)) </dev/null || exit $?

    """
  }

  private static let function = renderScript(PackageResources.fence_sh, using: [.atomicWrite])

  /// What a refusal means; nil when a command failed for a reason of its own.
  func refusal(_ output: CommandOutput, by host: HostName) -> Diagnostic? {
    guard output.status == Self.refused,
      let line = plainLines(output.errors).last(where: { $0.hasPrefix(Self.mark) })
    else { return nil }
    let words = line.split(separator: " ", maxSplits: 2).map(String.init)
    guard words.count > 1, let seen = Int(words[1]) else { return nil }
    let owner = words.count > 2 ? ", by \(words[2])" : ""
    return Diagnostic(
      "a newer run (number \(seen)\(owner)) has taken over the lock",
      reason: "\(host) refused the command because this run has the older number \(number); the"
        + " command was not run",
      remedy: "wait for that run to finish (helix-infra unlock shows the lock holder), then run"
        + " apply again")
  }
}
