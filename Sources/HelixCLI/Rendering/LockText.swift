import HelixApp
import HelixModel
import HelixRun

/// Who holds a cluster's lock, for people.
struct LockText {
  let cluster: String
  let style: Style

  /// A line for each server, and what follows from them.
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

  /// Where it was taken away.
  func removed(_ hosts: [HostName]) -> String {
    "Removed the lock on \(hosts.map(\.rawValue).joined(separator: ", ")); "
      + "the previous lock holder can make no further changes.\n"
  }

  private func description(_ answer: LockReport.Answer) -> String {
    guard case .seen(let lock) = answer else { return style.paint("unreachable", .yellow) }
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
      "\(holder.description), lock number \(holder.number), held for \(span(holder.held)), "
        + "renewed \(span(holder.renewed)) ago: ") + state
  }
}
