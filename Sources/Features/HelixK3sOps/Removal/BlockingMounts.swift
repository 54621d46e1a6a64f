import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// The mounts that block uninstalling k3s, because the uninstall would delete their contents.
struct BlockingMounts {
  private let node: K3sNode
  private let paths: [String]

  static let fact = Fact<[String]>(
    "k3s-blocking-mounts",
    command: .blockingMountsFact,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("whole") else {
        throw Diagnostic("cannot list the mounts", reason: "the host's output is incomplete")
      }
      return lines.all("mount").sorted().uniqued()
    }, summary: { $0.isEmpty ? "none" : $0.joined(separator: ", ") })

  /// Reads a node's mounts; returns nil if none of them blocks the uninstall.
  init?(on node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) {
    self.node = node
    paths = try facts.read(Self.fact, on: node.host)
    if paths.isEmpty { return nil }
  }

  /// Whether a mount cannot be unmounted while k3s runs, such as a disk for etcd.
  var isUsedByK3s: Bool {
    let used = ["server", "agent"].map { "\(node.dataDirectory.path)/\($0)/" }
    return paths.contains { path in used.contains { "\(path)/".hasPrefix($0) } }
  }

  var refusal: Diagnostic {
    diagnostic(
      remedy:
        "stop what uses each path, such as its pods or k3s, and unmount it on the host; then"
        + " run \(.resume)", severity: .error)
  }

  /// The warning for a removal that stops k3s, but does not uninstall it.
  var warning: Diagnostic {
    diagnostic(
      remedy: "after this run has stopped k3s, unmount each path on the host; then run \(.resume)",
      severity: .warning)
  }

  private func diagnostic(remedy: Remedy, severity: Diagnostic.Severity) -> Diagnostic {
    Diagnostic(
      "cannot uninstall k3s on \(node.host): \(paths.joined(separator: ", "))"
        + " \(paths.count == 1 ? "is a mount point" : "are mount points")",
      reason:
        "uninstalling deletes the k3s directories, including the contents of mounts below them",
      remedy: remedy, at: .host(node.host, address: nil), severity: severity)
  }
}
