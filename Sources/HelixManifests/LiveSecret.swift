import HelixKubernetes
import HelixModel
package import HelixPlan
import HelixSpec

/// A Secret of the cluster as a server shows it; its values never leave the host.
struct LiveSecret: Sendable, Hashable {
  var type: String
  /// Keyed fingerprints of the values, by their key.
  var values: [String: String]
  /// Keyed fingerprints of the age identities in entries that Flux takes.
  var identities: Set<String>
  /// The keys that helix-infra has put there.
  var owned: Set<String>
  var labels: [String: String]
  /// Keyed fingerprints of the annotations that were asked for.
  var annotations: [String: String]
  /// Whether a client-side apply has left a copy of the values in an annotation.
  var isCopied: Bool
  var isImmutable: Bool

  static let lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

  /// Nil when there is none.
  static func fact(_ manifest: SecretManifest) -> Fact<LiveSecret?> {
    Fact<LiveSecret?>(
      "secret:\(manifest.namespace)/\(manifest.name)", command: command(manifest), parse: parse,
      summary: { $0.map(\.summary) ?? "absent" })
  }

  // A map in kubectl's jsonpath is compact JSON, and base64 holds neither quotes nor commas.
  private static func command(_ manifest: SecretManifest) -> String {
    let annotations = manifest.annotations.keys.sorted()
    let paths =
      [
        "{.type}", "{.data}", "{.metadata.labels}",
        #"{.metadata.managedFields[?(@.manager=="helix-infra")].fieldsV1['f:data']}"#,
        "{.immutable}", path(ofAnnotation: lastApplied),
      ] + annotations.map(path)
    let marks = annotations.enumerated().map { number, key in
      #"  printf 'annotation %s %s\n' \#(shellQuoted(key)) "$(helix_part \#(number + 7) | helix_fingerprint)""#
    }
    return #"""
      \#(ScriptLibrary.kubectl)
      # Whoever reads lines needs an end of the last one.
      helix_entries() {
        { helix_part "$1"; echo; } | tr ',' '\n' | sed -n 's/^{*"\([^"]*\)":"\([^"]*\)"}*$/\1 \2/p'
      }
      # The part of a number, byte by byte.
      helix_part() {
        printf '%s\n' "$helix_all" | awk -v nonce="$helix_nonce" -v wanted="$1" '
          BEGIN { part = 1 }
          $0 == nonce { part++; next }
          part == wanted { printf "%s%s", between, $0; between = "\n" }'
      }
      if ! helix_served; then
        echo unserved
      elif helix_all=$(helix_kubectl -n \#(shellQuoted(manifest.namespace)) get secret \
        \#(shellQuoted(manifest.name)) --ignore-not-found --show-managed-fields \
        -o jsonpath=\#(paths.map { shellQuoted($0) + #"'{"\n"}'"$helix_nonce"'{"\n"}'"# }.joined())) &&
        [ -z "$helix_all" ]
      then
        echo absent
      elif [ -n "$helix_all" ]; then
        printf 'type %s\n' "$(helix_part 1)"
        helix_entries 2 | while read -r helix_key helix_value; do
          printf 'value %s %s\n' "$helix_key" \
            "$(printf '%s' "$helix_value" | base64 -d | helix_fingerprint)"
          case $helix_key in *.agekey)
            printf '%s' "$helix_value" | base64 -d | tr -d '\r' | grep '^AGE-SECRET-KEY-' |
              while read -r helix_line; do
                printf 'identity %s\n' "$(printf '%s' "$helix_line" | helix_fingerprint)"
              done ;;
          esac
        done
        helix_entries 3 | sed 's/^/label /'
        { helix_part 4; echo; } | tr ',{}' '\n\n\n' | sed -n 's/^"f:\([^"]*\)":*$/owned \1/p'
        [ "$(helix_part 5)" != true ] || echo immutable
        [ -z "$(helix_part 6)" ] || echo copied
      \#(marks.joined(separator: "\n"))
        echo whole
      fi
      """#
  }

  private static func path(ofAnnotation key: String) -> String {
    "{.metadata.annotations.\(key.split(separator: ".").joined(separator: "\\."))}"
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> LiveSecret? {
    let lines = FactLines(answer.output)
    if lines.has("absent") || lines.has("unserved") { return nil }
    guard let type = lines["type"], lines.has("whole") else {
      throw Diagnostic(
        "the cluster's API did not return a Secret",
        remedy: "see whether it answers: k3s kubectl get --raw /readyz")
    }
    return LiveSecret(
      type: type, values: pairs(lines.all("value")), identities: Set(lines.all("identity")),
      owned: Set(lines.all("owned")),
      labels: pairs(lines.all("label")), annotations: pairs(lines.all("annotation")),
      isCopied: lines.has("copied"), isImmutable: lines.has("immutable"))
  }

  private static func pairs(_ lines: [String]) -> [String: String] {
    let pairs = lines.map { line in
      let cells = line.split(separator: " ", maxSplits: 1).map(String.init)
      return (cells.first ?? "", cells.count == 2 ? cells[1] : "")
    }
    return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
  }

  private var summary: String {
    let values = values.sorted { $0.key < $1.key }.map { "\($0.key) \(short($0.value))" }
    let words = labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    let marks = (isCopied ? ["copied into an annotation"] : []) + (isImmutable ? ["immutable"] : [])
    return ([type] + values + words + marks).joined(separator: ", ")
  }
}

/// What a cluster has of age identities, as fingerprints; asked by `secrets doctor`.
package struct ClusterAgeKeys: Sendable, Hashable {
  /// An entry of a Secret of the name that was asked for.
  package struct Entry: Sendable, Hashable {
    package var namespace: String
    package var key: String
    /// The keyed fingerprints of its lines that are identities.
    package var identities: [String]
  }

  package var entries: [Entry]

  /// The Secrets of a name in all namespaces; nil when the API does not answer.
  package static func fact(name: String) -> Fact<ClusterAgeKeys?> {
    Fact<ClusterAgeKeys?>(
      "age-keys:\(name)", command: command(name), parse: parse,
      summary: { $0.map { "\($0.entries.count) entries" } ?? "no answer" })
  }

  // Base64 holds neither quotes nor commas, so the compact JSON of a map can be taken apart.
  private static func command(_ name: String) -> String {
    let each = #"{range .items[*]}{.metadata.namespace}{" "}{.data}{"\n"}{end}"#
    return #"""
      \#(ScriptLibrary.kubectl)
      if helix_served && helix_found=$(helix_kubectl get secrets -A \
        --field-selector \#(shellQuoted("metadata.name=\(name)")) -o jsonpath=\#(shellQuoted(each)))
      then
        printf '%s\n' "$helix_found" | while read -r helix_namespace helix_data; do
          printf '%s\n' "$helix_data" | tr ',' '\n' |
            sed -n 's/^{*"\([^"]*\)":"\([^"]*\)"}*$/\1 \2/p' | while read -r helix_key helix_value; do
              printf 'entry %s %s\n' "$helix_namespace" "$helix_key"
              printf '%s' "$helix_value" | base64 -d | tr -d '\r' | grep '^AGE-SECRET-KEY-' |
                while read -r helix_line; do
                  printf 'identity %s\n' "$(printf '%s' "$helix_line" | helix_fingerprint)"
                done
            done
        done
        echo whole
      else
        echo silent
      fi
      """#
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> ClusterAgeKeys? {
    var reading = ClusterAgeKeys(entries: [])
    var ending: String?
    for line in answer.output.split(separator: "\n") {
      let cells = words(of: line)
      switch cells.first {
      case "entry" where cells.count == 3:
        reading.entries.append(Entry(namespace: cells[1], key: cells[2], identities: []))
      case "identity" where cells.count == 2 && !reading.entries.isEmpty:
        reading.entries[reading.entries.count - 1].identities.append(cells[1])
      default: ending = cells.first
      }
    }
    switch ending {
    case "whole": return reading
    case "silent": return nil
    default: throw Diagnostic("the answer about age identities is incomplete")
    }
  }
}
