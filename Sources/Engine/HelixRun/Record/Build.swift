import HelixModel

/// The identity of the running program, for run records and support bundles.
package enum Build {
  package static let version = "0.4.0"

  /// The Git commit of the sources, or nil if they were not in a checkout.
  ///
  /// The executable supplies the value, so that a new commit recompiles no library.
  @TaskLocal package static var commit: String?

  /// The version, followed by the commit if it is known.
  package static var description: String {
    version + (commit.map { " (\(abbreviatedHash($0)))" } ?? "")
  }
}
