import TestSupport
import Testing

extension RealAPI {
  /// Creates a CRD without a schema or a status subresource.
  ///
  /// The first entry in `versions` is the storage version.
  func createCRD(
    _ kind: String, _ plural: String, _ group: String, _ versions: [String] = ["v1"]
  ) throws {
    let schema = "{openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}"
    let served = versions.map {
      "{name: \($0), served: true, storage: \($0 == versions[0]), schema: \(schema)}"
    }
    try kubectl(
      "apply --server-side --force-conflicts -f -",
      input: """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: \(plural).\(group)}
        spec:
          group: \(group)
          scope: Namespaced
          names: {kind: \(kind), plural: \(plural)}
          versions: [\(served.joined(separator: ", "))]
        """)
    try #require(try pollBlocking { try attempt("kubectl get \(plural).\(group)").status == 0 })
  }
}
