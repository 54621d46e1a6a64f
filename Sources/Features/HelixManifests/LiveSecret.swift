import HelixKubernetes
import HelixModel
package import HelixPlan
import HelixSpec

/// The live state of a Secret.
///
/// The Secret's values never leave the host; only their fingerprints are read.
struct LiveSecret: Sendable, Hashable {
  var type: String
  /// The keyed fingerprint of each value, by data key.
  var values: [String: String]
  /// Keyed fingerprints of the age identities in the entries that Flux reads.
  var identities: Set<String>
  /// An object with only the Secret's `metadata.managedFields`.
  var ownership: Mapping
  var labels: [String: String]
  /// Keyed fingerprints of the annotations that the manifest sets.
  var annotations: [String: String]
  /// Whether a client-side apply has left a copy of the values in an annotation.
  var hasLastApplied: Bool
  var isImmutable: Bool

  static let lastAppliedAnnotation = "kubectl.kubernetes.io/last-applied-configuration"

  /// The data keys owned by helix-infra.
  var ownedDataKeys: Set<String> { keys(in: ["data"]) }
  /// Whether helix-infra has applied the Secret.
  var isManaged: Bool { LiveObject.isManaged(ownership) }

  /// Returns the keys under `path` that are owned by `manager`.
  func keys(in path: [String], of manager: String = LiveObject.manager) -> Set<String> {
    var keys: [String] = []
    for entry in LiveObject.managedFields(of: ownership) where entry["manager"]?.text == manager {
      var fields = entry["fieldsV1"]?.mapping
      for step in path { fields = fields?["f:\(step)"]?.mapping }
      keys += fields?.keys ?? []
    }
    return Set(keys.filter { $0.hasPrefix("f:") }.map { String($0.dropFirst(2)) })
  }

  /// Returns the fact that reads a Secret; its value is nil if the Secret does not exist.
  static func fact(_ manifest: SecretManifest) -> Fact<LiveSecret?> {
    Fact<LiveSecret?>(
      "secret:\(manifest.namespace)/\(manifest.name)", command: command(manifest), parse: parse,
      summary: { $0.map(\.summary) ?? "absent" })
  }

  private static func command(_ manifest: SecretManifest) -> Script {
    .readSecret(
      namespace: manifest.namespace, name: manifest.name,
      arguments: manifest.annotations.keys.sorted())
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> LiveSecret? {
    let lines = FactLines(answer.output)
    if lines.has("absent") || lines.has("unserved") { return nil }
    guard let type = lines["type"], lines.has("whole") else {
      throw Diagnostic(
        "cannot read the Secret from the API server",
        remedy: "check that the API server is ready: \(.status)")
    }
    let managers = lines["managers"] ?? "[]"
    let ownership = try JSONReader.read(#"{"metadata":{"managedFields":\#(managers)}}"#).mapping
    return LiveSecret(
      type: type, values: parseKeyValuePairs(lines.all("value")),
      identities: Set(lines.all("identity")), ownership: ownership ?? Mapping(),
      labels: parseKeyValuePairs(lines.all("label")),
      annotations: parseKeyValuePairs(lines.all("annotation")),
      hasLastApplied: lines.has("copied"), isImmutable: lines.has("immutable"))
  }

  private static func parseKeyValuePairs(_ lines: [String]) -> [String: String] {
    let pairs = lines.map { line in
      let cells = line.split(separator: " ", maxSplits: 1).map(String.init)
      return (cells.first ?? "", cells.count == 2 ? cells[1] : "")
    }
    return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
  }

  private var summary: String {
    let values = values.sorted { $0.key < $1.key }.map { "\($0.key) \(abbreviatedHash($0.value))" }
    let words = labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    let marks =
      (hasLastApplied ? ["copied into an annotation"] : []) + (isImmutable ? ["immutable"] : [])
    return ([type] + values + words + marks).joined(separator: ", ")
  }
}

/// The fingerprints of the age identities in a cluster, for `secrets doctor`.
package struct ClusterAgeKeys: Sendable, Hashable {
  /// One data entry of a matching Secret.
  package struct Entry: Sendable, Hashable {
    package var namespace: String
    package var key: String
    /// The keyed fingerprints of the age identities in the entry.
    package var identities: [String]
  }

  package var entries: [Entry]
  /// The namespace of each Flux Kustomization, followed by its decryption provider and Secret if they are set.
  private var kustomizations: [[String]] = []

  /// Returns whether Flux has Kustomizations, but none that decrypts with this Secret.
  ///
  /// A provider without a Secret uses that of the controller's option `--sops-age-secret`, which may be this one.
  package func hasNoKustomization(using name: String, in namespace: String) -> Bool {
    !kustomizations.isEmpty
      && !kustomizations.contains { $0 == [namespace, "sops", name] || $0.dropFirst() == ["sops"] }
  }

  /// Returns the fact that reads the Secrets called `name` in all namespaces.
  ///
  /// The fact's value is nil if the API is unavailable.
  package static func fact(name: String) -> Fact<ClusterAgeKeys?> {
    Fact<ClusterAgeKeys?>(
      "age-keys:\(name)", command: command(name), parse: parse,
      summary: { $0.map { "\($0.entries.count) entries" } ?? "API unavailable" })
  }

  private static func command(_ name: String) -> Script {
    .readAgeKeys(name: name)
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
      case "kustomization": reading.kustomizations.append(Array(cells.dropFirst()))
      default: ending = cells.first
      }
    }
    switch ending {
    case "whole": return reading
    case "silent": return nil
    default: throw Diagnostic("cannot read the cluster's age identities: incomplete response")
    }
  }
}
