import HelixApp
import HelixModel
import HelixRun

/// Renders the state of the cluster lock.
struct LockText {
  let cluster: String
  let style: Style

  /// Returns one line per server.
  ///
  /// A summary line is added if the lock is free or the lock holder is unknown.
  func render(_ report: LockReport) -> String {
    let width = report.servers.map(\.host.rawValue.count).max() ?? 0
    var lines = report.servers.map { host, answer in
      let gap = String(repeating: " ", count: width - host.rawValue.count)
      return "\(host)\(gap)  \(description(answer))"
    }
    if report.isMajorityUnreachable {
      lines.append("Too few servers are reachable to determine the lock holder.")
    } else if report.holders.isEmpty {
      lines.append("Cluster \(printable(cluster)) is not locked.")
    }
    return lines.map { $0 + "\n" }.joined()
  }

  /// Returns the message that lists the hosts from which the lock was removed.
  func removalMessage(_ hosts: [HostName]) -> String {
    "Removed the lock on \(hosts.map(\.rawValue).joined(separator: ", ")); "
      + "the previous lock holder can make no further changes.\n"
  }

  private func description(_ answer: LockReport.Answer) -> String {
    guard case .reachable(let lock) = answer else { return style.paint("unreachable", .yellow) }
    guard let holder = lock.holder else { return "free" }
    let state =
      if lock.isAlive {
        style.paint("active", .red)
      } else if lock.state == .live {
        "stale (its process has exited)"
      } else {
        "expired"
      }
    return printable(
      "\(holder.description), lock number \(holder.number), held for \(DurationText(seconds: holder.heldSeconds).oneUnit()), "
        + "renewed \(DurationText(seconds: holder.renewedSeconds).oneUnit()) ago: ") + state
  }
}
