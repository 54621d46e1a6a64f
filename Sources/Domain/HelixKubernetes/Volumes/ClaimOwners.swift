import HelixModel

/// The objects whose deletion can also delete a claim.
package struct ClaimOwners: Sendable, Hashable {
  /// An owner reference; the garbage collector deletes the claim with its last owner.
  package struct Reference: Sendable, Hashable {
    package let group: String
    package let kind: String
    package let name: String
  }

  package private(set) var references: [Reference] = []
  /// The Helm release that deletes the claim, or its owner, when it is uninstalled.
  package private(set) var helmRelease: String?
  /// The Helm release that uses the claim, even if the claim outlives it.
  package private(set) var usingRelease: String?
  package private(set) var fluxHelmRelease: ObjectName?
  package private(set) var fluxKustomization: ObjectName?
  package private(set) var fluxResourceSet: ObjectName?

  enum Column: String, ObjectColumn {
    static let table = "owners"
    static let kinds = ["PersistentVolumeClaim"]

    case versions = ".metadata.ownerReferences[*].apiVersion"
    case ownerKinds = ".metadata.ownerReferences[*].kind"
    case names = ".metadata.ownerReferences[*].name"
    case release = #".metadata.annotations.meta\.helm\.sh/release-name"#
    case helmPolicy = #".metadata.annotations.helm\.sh/resource-policy"#
    case instance = #".metadata.labels.app\.kubernetes\.io/instance"#
    case helmReleaseNamespace = #".metadata.labels.helm\.toolkit\.fluxcd\.io/namespace"#
    case helmReleaseName = #".metadata.labels.helm\.toolkit\.fluxcd\.io/name"#
    case kustomizationNamespace = #".metadata.labels.kustomize\.toolkit\.fluxcd\.io/namespace"#
    case kustomizationName = #".metadata.labels.kustomize\.toolkit\.fluxcd\.io/name"#
    case resourceSetNamespace = #".metadata.labels.resourceset\.fluxcd\.controlplane\.io/namespace"#
    case resourceSetName = #".metadata.labels.resourceset\.fluxcd\.controlplane\.io/name"#
  }

  init() {}

  init(_ row: ObjectRow<Column>) {
    references = zip(row.words(.versions), zip(row.words(.ownerKinds), row.words(.names))).map {
      let parts = $0.split(separator: "/")
      return Reference(group: parts.count == 2 ? String(parts[0]) : "", kind: $1.0, name: $1.1)
    }
    func name(_ namespace: Column, _ name: Column) -> ObjectName? {
      row[name].isEmpty ? nil : ObjectName(namespace: row[namespace], name: row[name])
    }
    fluxKustomization = name(.kustomizationNamespace, .kustomizationName)
    fluxResourceSet = name(.resourceSetNamespace, .resourceSetName)
    usingRelease = [row[.release], row[.instance]].first { !$0.isEmpty }
    guard row[.helmPolicy] != "keep" else { return }
    fluxHelmRelease = name(.helmReleaseNamespace, .helmReleaseName)
    // Helm does not annotate the claims of a StatefulSet. By convention, their labels name the release.
    helmRelease = [row[.release], references.isEmpty ? "" : row[.instance]].first { !$0.isEmpty }
  }
}
