package import HelixModel

/// A k3s service that keeps exiting; crash-loop.awk has the definition.
package struct CrashLoop: Sendable, Hashable {
  /// The start of the line with which a script reports a crash loop while apply waits.
  static let marker = "k3s is in a crash loop"

  /// The log line that explains the last exit, without the secrets that the host recognizes.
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
