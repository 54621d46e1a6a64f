package import HelixKubernetes
package import HelixModel

/// The fields that tie a workload, or a pod of an operator, to particular nodes.
package struct WorkloadPlacement: Sendable {
  /// A condition on a node's labels, as in Kubernetes' NodeSelectorRequirement.
  package struct Requirement: Sendable, Hashable, CustomStringConvertible {
    /// The field of the pod's spec that has the requirement.
    package enum Source: Sendable { case nodeName, nodeSelector, affinity }

    package let source: Source
    package let key: String
    package var operation = "In"
    package let values: [String]

    package var description: String {
      if operation == "In", values.count == 1 { return "\(key)=\(values[0])" }
      return ([key, operation] + values).joined(separator: " ")
    }

    package func matches(_ value: String?) -> Bool {
      switch operation {
      case "In": return value.map { values.contains($0) } == true
      case "NotIn": return value.map { values.contains($0) } != true
      case "Exists": return value != nil
      case "DoesNotExist": return value == nil
      default:
        guard let number = Int(value ?? ""), let limit = Int(values.first ?? "") else {
          return false
        }
        return operation == "Gt" ? number > limit : number < limit
      }
    }
  }

  enum Column: String, ObjectColumn {
    static let table = "placement"
    static let kinds = ["Deployment", "StatefulSet", "DaemonSet"]

    case replicas = ".spec.replicas"
    case labels = ".spec.template.metadata.labels"
    case nodeName = ".spec.template.spec.nodeName"
    case nodeSelector = ".spec.template.spec.nodeSelector"
    case affinity =
      ".spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"
    case hostPaths = ".spec.template.spec.volumes[*].hostPath"
  }

  enum PodColumn: String, ObjectColumn {
    static let table = "pinned"
    static let kinds = ["Pod"]

    case ownerKinds = ".metadata.ownerReferences[*].kind"
    case claims = ".spec.volumes[*].persistentVolumeClaim.claimName"
    case nodeSelector = ".spec.nodeSelector"
    // Only the expressions, because every pod of a DaemonSet has a term with `matchFields`.
    case expressions =
      ".spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[*].matchExpressions"
  }

  enum ServiceColumn: String, ObjectColumn {
    static let table = "selector"
    static let kinds = ["Service"]

    case selector = ".spec.selector"
  }

  package let kind: String
  package let name: ObjectName
  /// The lists of requirements; a node must meet all requirements of one list.
  package let alternatives: [[Requirement]]
  package let claims: [ObjectName]
  package var hostPaths: [String] = []
  /// The Services that select the workload's pods.
  package var services: [ObjectName] = []

  package static var template: String {
    ObjectRow<Column>.template + ObjectRow<PodColumn>.template + ObjectRow<ServiceColumn>.template
  }

  /// Parses the workloads that are not scaled to zero, and the other pods that mount a claim.
  package static func all(in output: String, _ workloads: [PausableObject], claims: [ObjectName])
    throws(Diagnostic) -> [WorkloadPlacement]
  {
    var selectors: [(service: ObjectName, labels: [Requirement])] = []
    for row in try ObjectRow<ServiceColumn>.all(in: output) {
      let labels = selector(try row.json(.selector))
      if !labels.isEmpty { selectors.append((row.name, labels)) }
    }
    var found: [WorkloadPlacement] = []
    for row in try ObjectRow<Column>.all(in: output) where row[.replicas] != "0" {
      let labels = Set(selector(try row.json(.labels)))
      let workload = workloads.first { $0.kind.rawValue == row.kind && $0.name == row.name }
      let services = selectors.filter {
        $0.service.namespace == row.name.namespace && labels.isSuperset(of: $0.labels)
      }
      let paths: [YAMLNode] = try JSONReader.readAll(row[.hostPaths])
      found.append(
        WorkloadPlacement(
          kind: row.kind, name: row.name, alternatives: try requirements(of: row),
          claims: claims.filter { workload?.mounts($0) == true },
          hostPaths: paths.compactMap { $0.mapping?["path"]?.text },
          services: services.map { $0.service }))
    }
    return try found + otherPods(in: output)
  }

  private static func otherPods(in output: String) throws(Diagnostic) -> [WorkloadPlacement] {
    let owners = ["ReplicaSet", "StatefulSet", "DaemonSet", "Job", "PersistentVolumeClaim"]
    var found: [WorkloadPlacement] = []
    for row in try ObjectRow<PodColumn>.all(in: output)
    where !row[.claims].isEmpty && !owners.contains(row[.ownerKinds]) {
      let terms: [YAMLNode] = try JSONReader.readAll(row[.expressions])
      let common = selector(try row.json(.nodeSelector))
      found.append(
        WorkloadPlacement(
          kind: row.kind, name: row.name,
          alternatives: terms.isEmpty ? [common] : terms.map { common + expressions($0) },
          claims: row.words(.claims).map { ObjectName(namespace: row.name.namespace, name: $0) }))
    }
    return found
  }

  private static func requirements(of row: ObjectRow<Column>) throws(Diagnostic) -> [[Requirement]]
  {
    var common = selector(try row.json(.nodeSelector))
    if !row[.nodeName].isEmpty {
      common.append(Requirement(source: .nodeName, key: "metadata.name", values: [row[.nodeName]]))
    }
    let affinity: YAMLNode? = try row.json(.affinity)
    guard let terms = affinity?.mapping?["nodeSelectorTerms"]?.list else { return [common] }
    return terms.map { term in
      let fields: [Requirement] = expressions(term.mapping?["matchFields"])
      return common + fields + expressions(term.mapping?["matchExpressions"])
    }
  }

  private static func selector(_ labels: YAMLNode?) -> [Requirement] {
    (labels?.mapping?.entries ?? []).map {
      Requirement(source: .nodeSelector, key: $0.key, values: [$0.value.text ?? ""])
    }
  }

  private static func expressions(_ list: YAMLNode?) -> [Requirement] {
    (list?.list ?? []).compactMap(\.mapping).map { fields in
      let values: [YAMLNode] = fields["values"]?.list ?? []
      return Requirement(
        source: .affinity, key: fields["key"]?.text ?? "",
        operation: fields["operator"]?.text ?? "",
        values: values.compactMap(\.text))
    }
  }
}
