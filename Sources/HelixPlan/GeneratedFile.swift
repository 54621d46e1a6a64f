/// Identifies the files that helix-infra generates on hosts.
package enum GeneratedFile {
  /// The text in a comment of each file, which released versions look for.
  package static let mark = "written by helix-infra"
}
