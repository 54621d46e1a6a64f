package import HelixModel

/// A k3s service that keeps exiting, as detected by crash-loop.awk.
package struct CrashLoop: Sendable, Hashable {
  /// The line prefix that scripts print to report a crash loop during an apply.
  static let marker = "k3s is in a crash loop"

  /// The log line that explains the last exit, with known secrets redacted by the host.
  let fatalLine: String
}

extension ScriptLibrary {
  /// Defines `helix_crash_loop` and `helix_is_crash_looping`.
  package static let crashLoop = ScriptLibrary(
    "crash-loop.sh", PackageResources.crash_loop_sh,
    [
      "helix_loop_program": renderScript(PackageResources.crash_loop_awk),
      "helix_fatal_program": renderScript(PackageResources.fatal_line_awk),
    ], using: [.redact])
}
