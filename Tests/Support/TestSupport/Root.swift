import Foundation
package import Testing

/// The command prefix for running a program as root.
///
/// The prefix is empty if the user is already root. Otherwise, it runs `unshare` with a user namespace. It is nil if
/// the system denies user namespaces, as Ubuntu 24.04 and most containers do. In a user namespace, root owns the user's
/// files but cannot change their owner.
package let rootPrefix: [String]? = {
  guard geteuid() != 0 else { return [] }
  let unshare = ["/usr/bin/unshare", "--map-root-user"]
  // Probe with privileged operations, because AppArmor may allow the namespace but deny its capabilities.
  let probe = ["--mount", "--net", "--pid", "--fork", "--mount-proc", "true"]
  return (try? run(unshare[0], unshare.dropFirst() + probe))?.status == 0 ? unshare : nil
}()

/// Returns a command line that runs `line` with `rootPrefix`, or unchanged if there is no prefix.
package func asRoot(_ line: String) -> String {
  guard let rootPrefix, !rootPrefix.isEmpty else { return line }
  let quoted = line.replacingOccurrences(of: "'", with: #"'\''"#, options: .literal)
  return "exec \(rootPrefix.joined(separator: " ")) /bin/sh -c '\(quoted)'"
}

/// Runs `unshare` as root.
package func unshare(_ arguments: [String]) throws -> ProcessResult {
  let words = try #require(rootPrefix) + ["/usr/bin/unshare"] + arguments
  return try run(words[0], Array(words.dropFirst()))
}

extension Trait where Self == ConditionTrait {
  /// Enables a test only if it can run commands as root, for example to create root-owned files or mounts.
  package static var needsRootOrUserNamespace: Self {
    .enabled(if: rootPrefix != nil, "needs root or an unprivileged user namespace")
  }
}
