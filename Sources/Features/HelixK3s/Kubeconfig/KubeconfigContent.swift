import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// A summary of a kubeconfig, with fingerprints in place of its connection values.
struct KubeconfigContent: Sendable, Hashable {
  /// Keyed fingerprints of addresses, CA, certificate and key.
  var valueFingerprints: Set<String>
  var mode: String
  /// The number of clusters in the file.
  var clusterCount: Int
  /// Whether the file has an entry named after this cluster.
  var hasEntryForCluster: Bool
  /// The server URL in this cluster's entry, or nil if it is unknown.
  var entryServer: String?
  /// The fingerprint of the CA in this cluster's entry, or nil if it is unknown.
  var entryCA: String?
  var hasNamespace: Bool

  /// Returns a fact that summarizes a server's rewritten kubeconfig.
  ///
  /// The value is nil if the server has no kubeconfig yet.
  static func serverFact(_ rewrite: KubeconfigRewrite, id: String = "k3s-kubeconfig") -> Fact<
    KubeconfigContent?
  > {
    Fact<KubeconfigContent?>(
      id,
      command: """
        : inline
        \(ScriptLibrary.kubeconfigSummary)
        if [ -f \(K3sPaths.kubeconfig) ]; then
          { \(rewrite.script)
          } | helix_kubeconfig ''
          echo end
        else echo absent; fi
        """,
      parse: parse, summary: summary)
  }

  /// Returns a fact that summarizes the local kubeconfig.
  ///
  /// The value is nil if the file does not exist.
  static func localFact(at path: String, name: String) -> Fact<KubeconfigContent?> {
    Fact<KubeconfigContent?>(
      "kubeconfig:\(path)",
      command: """
        \(ScriptLibrary.kubeconfigSummary)
        \(resolvePathScript(path))
        if [ -f "$helix_path" ]; then
          printf 'mode %s\\n' "$(stat -Lc %a "$helix_path" 2>/dev/null || stat -Lf %Lp "$helix_path")"
          helix_kubeconfig \(shellQuoted(name)) <"$helix_path"
          echo end
        else echo absent; fi
        """,
      parse: parse, summary: summary)
  }

  /// Returns a script that sets `$helix_path` to the path, expanding `~` to `$HOME`.
  ///
  /// The instruction that writes the kubeconfig expands the path in the same way.
  static func resolvePathScript(_ path: String) -> String {
    """
    helix_path=\(shellQuoted(path))
    case $helix_path in '~/'*) helix_path=$HOME/${helix_path#'~/'} ;; esac
    """
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> KubeconfigContent? {
    let lines = FactLines(answer.output)
    if lines.has("absent") { return nil }
    guard lines.has("end") else {
      throw Diagnostic("cannot read the kubeconfig", reason: "the output is incomplete")
    }
    return KubeconfigContent(
      valueFingerprints: Set(lines.all("value")), mode: lines["mode"] ?? "",
      clusterCount: lines.number("clusters") ?? 0, hasEntryForCluster: lines.has("ours"),
      entryServer: lines["entry-server"], entryCA: lines["entry-ca"],
      hasNamespace: lines.has("namespace"))
  }

  @Sendable
  private static func summary(_ content: KubeconfigContent?) -> String {
    guard let content else { return "absent" }
    let values = content.valueFingerprints.sorted().map(abbreviatedHash).joined(separator: " ")
    return content.mode.isEmpty ? values : "\(values) (\(content.mode))"
  }
}
