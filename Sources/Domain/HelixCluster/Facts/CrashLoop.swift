/// A k3s service that keeps exiting, as detected by crash-loop.awk.
package struct CrashLoop: Sendable, Hashable {
  /// The line prefix that scripts print to report a crash loop during an apply.
  static let marker = "k3s is in a crash loop"

  /// The log line that explains the last exit, with known secrets redacted by `FatalLine`.
  let fatalLine: String

  /// kube-router's error for a Node whose InternalIP is on no interface (pkg/utils/node.go).
  static let nodeAddressError = "failed to find interface with specified node ip"

  package var isCausedByNodeAddress: Bool { fatalLine.contains(Self.nodeAddressError) }
}
