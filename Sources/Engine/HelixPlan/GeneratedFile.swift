/// Identifies the files that helix-infra generates on hosts.
package enum GeneratedFile {
  /// The marker comment in each generated file; released versions search for this exact text.
  package static let marker = "written by helix-infra"
}
