import HelixKubernetes
package import HelixModel
import HelixYAML

/// Merges one kubeconfig into another, as `kubectl config view --flatten` would.
package struct KubeconfigMerger: Sendable {
  package init() {}

  /// Merges `incoming` into `existing`, replacing entries that have the same name.
  ///
  /// All other entries are preserved. A replaced entry keeps the fields that the user has added, such as `proxy-url`.
  ///
  /// - Throws: A `Diagnostic` if either input is not a kubeconfig. The error never quotes the inputs, because they
  ///   contain private keys.
  package func merge(
    _ incoming: String, into existing: String?
  ) throws(Diagnostic) -> String {
    let new = try parseConfig(incoming, called: "the cluster's kubeconfig")
    guard let existing, existing.contains(where: { !$0.isWhitespace }) else { return incoming }
    var merged = try parseConfig(existing, called: "the existing kubeconfig")
    for list in ["clusters", "contexts", "users"] {
      let added = (new[list]?.list ?? []).map { keepingOwnFields($0, of: merged[list]?.list ?? []) }
      let names = Set(added.compactMap { $0.mapping?["name"]?.scalarText })
      let kept = (merged[list]?.list ?? []).filter { entry in
        entry.mapping?["name"]?.scalarText.map { !names.contains($0) } ?? true
      }
      merged.set(entry(list, .list(kept + added)))
    }
    if merged["current-context"]?.scalarText?.isEmpty ?? true,
      let context = new.entry("current-context")
    {
      merged.set(context)
    }
    return ManifestText.write(merged)
  }

  /// The fields that select or verify credentials, which conflict with those of the new entry.
  private static let credentialFields: Set<String> = [
    "auth-provider", "certificate-authority", "client-certificate", "client-key", "exec",
    "insecure-skip-tls-verify",
    "password", "token", "tokenFile", "username",
  ]

  private func keepingOwnFields(_ added: YAMLNode, of existing: [YAMLNode]) -> YAMLNode {
    let name = added.mapping?["name"]?.scalarText
    let old = existing.first { $0.mapping?["name"]?.scalarText == name }
    let parts: [Mapping.Entry] = ["cluster", "context", "user"].compactMap { part in
      guard let new = added.mapping?[part]?.mapping, let fields = old?.mapping?[part]?.mapping
      else { return nil }
      let own = fields.entries.filter {
        new[$0.key] == nil && !Self.credentialFields.contains($0.key)
      }
      return entry(part, .mapping(Mapping(own)))
    }
    return added.overlaid(by: YAMLNode(.mapping(Mapping(parts)), at: added.location))
  }

  private func entry(_ key: String, _ value: Value) -> Mapping.Entry {
    let noLocation = SourceLocation(file: "", line: 1, column: 1)
    return Mapping.Entry(key: key, keyLocation: noLocation, value: YAMLNode(value, at: noLocation))
  }

  private func parseConfig(_ text: String, called name: String) throws(Diagnostic) -> Mapping {
    guard
      let mapping = (try? YAMLReader.read(text, file: name, keepingTimes: true))?.first?.mapping,
      mapping["kind"]?.text == "Config"
    else {
      throw Diagnostic(
        "\(name) is invalid", reason: "a kubeconfig must be a YAML mapping with kind: Config",
        remedy: "move the file aside, or change kubeconfig.path in cluster.yaml")
    }
    return mapping
  }
}
