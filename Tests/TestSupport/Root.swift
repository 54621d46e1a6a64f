import Foundation
package import Testing

/// The prefix that runs a command as root: empty for root, and `unshare` with a user namespace for other users.
///
/// It is nil where the system denies user namespaces, as Ubuntu 24.04 and most containers do.
/// Root in a user namespace owns the user's files, and cannot give a file to another user.
package let rootPrefix: [String]? = {
  guard geteuid() != 0 else { return [] }
  let unshare = ["/usr/bin/unshare", "--map-root-user"]
  // AppArmor can allow the namespace and deny its capabilities, so the probe uses them.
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
  /// Enables a test only if it can act as root, to create root-owned files or to mount.
  package static var needsRootOrUserNamespace: Self {
    .enabled(if: rootPrefix != nil, "needs root or an unprivileged user namespace")
  }
}
