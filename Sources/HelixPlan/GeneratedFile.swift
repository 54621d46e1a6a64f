/// Identifies the files that helix-infra generates on hosts.
package enum GeneratedFile {
  /// The text in a comment of each file. Released versions look for it.
  package static let mark = "written by helix-infra"
}
