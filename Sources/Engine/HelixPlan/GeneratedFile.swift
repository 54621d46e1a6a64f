/// Identifies the files that helix-infra generates on hosts.
package enum GeneratedFile {
  /// The marker comment in each generated file; files since version 0.1 are recognized by this exact text.
  package static let marker = "written by helix-infra"
}
