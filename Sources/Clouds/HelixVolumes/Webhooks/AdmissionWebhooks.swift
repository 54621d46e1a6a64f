package import HelixKubernetes
import HelixModel

/// The fail-closed admission webhooks of a cluster, including the paused ones, and their Services.
package struct AdmissionWebhooks: Sendable {
  package struct Webhook: Sendable {
    /// The configuration that lists the webhook, as `TYPE/NAME`.
    package let configuration: String
    package let name: String
    /// The Service that the API server calls; nil if it calls `url`.
    package let service: ObjectName?
    package let url: String?
    /// Whether the webhook fails open because of a pause.
    package let isPaused: Bool
    /// The namespace and pod selectors in kubectl's syntax; nil unless the webhook is called for new pods.
    let checkedPods: (namespaces: String, pods: String)?

    /// Returns the commands that end the pause of the webhook's configuration; `kubectl` selects the cluster.
    package func resumeCommand(using kubectl: String) -> String {
      let object = shellQuoted(configuration)
      let saved = #"\#(kubectl) get \#(object) -o jsonpath='{\#(Column.resumePatch.rawValue)}'"#
      return "\(kubectl) patch \(object) -p \"$(\(saved))\""
        + " && \(kubectl) annotate \(object) \(PausableObject.annotation)-"
    }

    /// The kubectl arguments that make the webhook fail open permanently.
    package var failOpenArguments: String {
      let patch = #"{"webhooks":[{"name":"\#(name)","failurePolicy":"Ignore"}]}"#
      return "patch \(shellQuoted(configuration)) -p \(shellQuoted(patch))"
    }
  }

  enum Column: String, ObjectColumn {
    static let table = "webhook"
    static let kinds = ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"]

    case created = ".metadata.creationTimestamp"
    case resumePatch = #".metadata.annotations.helix\.infra/paused"#
    case webhooks = ".webhooks"
  }

  enum BackendColumn: String, ObjectColumn {
    static let table = "backend"
    static let kinds = ["Service", "EndpointSlice"]

    case selector = ".spec.selector"
    case service = #".metadata.labels.kubernetes\.io/service-name"#
    case ready = ".endpoints[*].conditions.ready"
  }

  package static var template: String {
    ObjectRow<Column>.template + ObjectRow<BackendColumn>.template
  }

  package let all: [Webhook]
  /// The start of the pause, as a Kubernetes timestamp; nil if the webhooks are not paused.
  package let pausedSince: String?
  private let selectors: [ObjectName: Set<String>]
  private let readyServices: Set<ObjectName>

  init(_ output: String) throws(Diagnostic) {
    let configurations = try ObjectRow<Column>.all(in: output)
    var webhooks: [Webhook] = []
    for row in configurations {
      let listed = try row.json(.webhooks)?.list ?? []
      webhooks += listed.compactMap(\.mapping).compactMap { Webhook($0, in: row) }
    }
    all = webhooks
    pausedSince = configurations.first { $0.name.name == WebhookPause.marker }?[.created]
    let backends = try ObjectRow<BackendColumn>.all(in: output)
    selectors = backends.filter { $0.kind == "Service" }.reduce(into: [:]) {
      $0[$1.name] = $1.labelPairs(.selector)
    }
    readyServices = Set(
      backends.filter { $0.words(.ready).contains("true") }
        .map { ObjectName(namespace: $0.name.namespace, name: $0[.service]) })
  }

  package func isServing(_ webhook: Webhook) -> Bool {
    webhook.service.map { readyServices.contains($0) } ?? false
  }

  /// Returns the workloads whose pods the webhook's Service selects.
  package func backends(of webhook: Webhook, among objects: [PausableObject]) -> [PausableObject] {
    guard let service = webhook.service, let selector = selectors[service], !selector.isEmpty
    else { return [] }
    return objects.filter {
      $0.runsContinuously && $0.name.namespace == service.namespace
        && selector.isSubset(of: $0.podLabels)
    }
  }
}

extension AdmissionWebhooks.Webhook {
  /// Creates a webhook; nil if its own policy is `Ignore`.
  fileprivate init?(_ fields: Mapping, in row: ObjectRow<AdmissionWebhooks.Column>) {
    guard let name = fields["name"]?.text,
      fields["failurePolicy"]?.text == "Fail" || row[.resumePatch].contains("\"\(name)\"")
    else { return nil }
    let client = fields["clientConfig"]?.mapping
    let reference: Mapping? = client?["service"]?.mapping
    let rules = (fields["rules"]?.list ?? []).compactMap(\.mapping)
    let checksPods = rules.contains(where: matchesNewPods)
    isPaused = fields["failurePolicy"]?.text != "Fail"
    self.name = name
    configuration = "\(row.kind.lowercased())/\(row.name.name)"
    service = reference.map {
      ObjectName(namespace: $0["namespace"]?.text ?? "", name: $0["name"]?.text ?? "")
    }
    url = client?["url"]?.text
    checkedPods =
      checksPods
      ? (selectorText(fields["namespaceSelector"]), selectorText(fields["objectSelector"])) : nil
  }
}

private func matchesNewPods(_ rule: Mapping) -> Bool {
  func matches(_ key: String, _ value: String) -> Bool {
    let listed: [String] = (rule[key]?.list ?? []).compactMap(\.text)
    return !Set(listed).isDisjoint(with: [value, "*", "*/*"])
  }
  return matches("apiGroups", "") && matches("resources", "pods") && matches("operations", "CREATE")
}

/// Converts a LabelSelector to the syntax of `kubectl --selector`.
private func selectorText(_ selector: YAMLNode?) -> String {
  let expressions = (selector?.mapping?["matchExpressions"]?.list ?? []).compactMap(\.mapping)
  let terms = expressions.map { expression -> String in
    let key = expression["key"]?.text ?? ""
    let values = (expression["values"]?.list ?? []).compactMap(\.text).joined(separator: ",")
    switch expression["operator"]?.text ?? "" {
    case "Exists": return key
    case "DoesNotExist": return "!\(key)"
    case let name: return "\(key) \(name.lowercased()) (\(values))"
    }
  }
  return (keyValuePairs(selector?.mapping?["matchLabels"]) + terms).joined(separator: ",")
}

private func keyValuePairs(_ labels: YAMLNode?) -> [String] {
  (labels?.mapping?.entries ?? []).map { "\($0.key)=\($0.value.text ?? "")" }
}

extension ObjectRow {
  /// Returns the labels in a column, each as `key=value`.
  func labelPairs(_ column: Column) -> Set<String> { Set(keyValuePairs(try? json(column))) }
}
