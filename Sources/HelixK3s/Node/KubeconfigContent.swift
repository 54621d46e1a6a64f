import HelixModel
import HelixPlan
import HelixSpec

/// What a kubeconfig holds, as fingerprints of the values that make it work.
struct KubeconfigContent: Sendable, Hashable {
  /// Keyed fingerprints of addresses, CA, certificate and key.
  var values: Set<String>
  var mode: String
  /// How many clusters the file names, and whether one bears the name of ours.
  var clusters: Int
  var namesOurs: Bool
  /// The address and the CA's fingerprint in the cluster entry with our name; nil if unknown.
  var entryServer: String?
  var entryCA: String?
  var hasNamespace: Bool

  /// What the rewritten kubeconfig of a server holds; nil when there is none yet.
  static func served(_ rewrite: KubeconfigRewrite) -> Fact<KubeconfigContent?> {
    Fact<KubeconfigContent?>(
      "k3s-kubeconfig",
      command: """
        \(fingerprints)
        if [ -f \(K3sPaths.kubeconfig) ]; then
          { \(rewrite.script)
          } | helix_kubeconfig ''
          echo end
        else echo absent; fi
        """,
      parse: parse, summary: summary)
  }

  /// What the local file holds; nil when there is none.
  static func kept(at path: String, name: String) -> Fact<KubeconfigContent?> {
    Fact<KubeconfigContent?>(
      "kubeconfig:\(path)",
      command: """
        \(fingerprints)
        \(locating(path))
        if [ -f "$helix_path" ]; then
          printf 'mode %s\\n' "$(stat -c %a "$helix_path" 2>/dev/null || stat -f %Lp "$helix_path")"
          helix_kubeconfig \(shellQuoted(name)) <"$helix_path"
          echo end
        else echo absent; fi
        """,
      parse: parse, summary: summary)
  }

  /// Sets `$helix_path`; `~` is `$HOME`, as in the instruction that writes the file.
  static func locating(_ path: String) -> String {
    """
    helix_path=\(shellQuoted(path))
    case $helix_path in '~/'*) helix_path=$HOME/${helix_path#'~/'} ;; esac
    """
  }

  /// Defines a function that summarizes a kubeconfig; its argument is the name of our entries.
  ///
  /// The file cannot be returned and parsed as YAML, because answers must not contain its keys. Values
  /// are found in any style. Entries are separated only in block style; in flow style and JSON, an entry
  /// among several is unknown, which causes a backup.
  private static let fingerprints = #"""
    helix_kubeconfig() {
      tr -d "\"'\r" | awk -v name="$1" '
        function flush() {
          if (ours && servers == 1) { print "entry-server", server; if (ca != "") print "entry-ca", ca }
          ours = servers = 0; ca = ""
        }
        /^[a-z]/ { flush(); indent = 0 }
        match($0, /^ *- /) && (!indent || RLENGTH <= indent) { flush(); indent = RLENGTH }
        {
          sub(/(^|[ \t])#.*/, ""); gsub(/[{},]/, " ")
          gsub(/ (name|namespace|server|[a-z-]*-data):/, "& ")
          for (i = 1; i < NF; i++) {
            value = $(i + 1) ""
            if ($i == "name:" && value == name "") { ours = 1; print "ours" }
            if ($i == "namespace:") print "namespace"
            if ($i == "server:") { servers++; clusters++; server = value }
            if ($i == "certificate-authority-data:") ca = value
            if ($i ~ /^(server|(certificate-authority|client-certificate|client-key)-data):$/)
              print "value", value
          }
        }
        END { flush(); print "clusters", clusters + 0 }' |
        while read -r helix_key helix_value; do
          case $helix_key in
          value | entry-ca) helix_value=$(printf '%s' "$helix_value" | helix_fingerprint) ;;
          esac
          printf '%s\n' "$helix_key${helix_value:+ }$helix_value"
        done
    }
    """#

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> KubeconfigContent? {
    let lines = FactLines(answer.output)
    if lines.has("absent") { return nil }
    guard lines.has("end") else {
      throw Diagnostic("the kubeconfig cannot be read", reason: "incomplete answer")
    }
    return KubeconfigContent(
      values: Set(lines.all("value")), mode: lines["mode"] ?? "",
      clusters: lines.number("clusters") ?? 0, namesOurs: lines.has("ours"),
      entryServer: lines["entry-server"], entryCA: lines["entry-ca"],
      hasNamespace: lines.has("namespace"))
  }

  @Sendable
  private static func summary(_ content: KubeconfigContent?) -> String {
    guard let content else { return "absent" }
    let values = content.values.sorted().map(short).joined(separator: " ")
    return content.mode.isEmpty ? values : "\(values) (\(content.mode))"
  }
}
