package import HelixKubernetes
import HelixModel

/// Finds the operators that control workloads, pods and claims.
///
/// An owner reference names a custom resource, but not its operator. A workload counts as the operator if one of its
/// roles names the resource's API group, and allows it to update the resource or a subresource.
package struct ClusterOperators: Sendable {
  /// The type of a custom resource that controls another object.
  package struct Owner: Sendable, Hashable {
    package let group: String
    package let kind: String

    /// Creates an owner; nil if there is none, or if it is built into Kubernetes.
    init?(apiVersion: String, kind: String) {
      let group = String(apiVersion.split(separator: "/").first ?? "")
      guard group.contains(".") else { return nil }
      self.group = group
      self.kind = kind
    }

    /// Returns whether a permission, as `GROUP/RESOURCE[/SUBRESOURCE]`, refers to this type.
    fileprivate func matches(_ permission: String) -> Bool {
      let parts = permission.split(separator: "/").map(String.init)
      let name = kind.lowercased()
      let plurals = ["*", name, "\(name)s", "\(name)es", "\(name.dropLast(1))ies"]
      return parts.count > 1 && parts[0] == group && plurals.contains(parts[1])
    }
  }

  enum OwnedColumn: String, ObjectColumn {
    static let table = "owned"
    static let kinds = ["Pod", "PersistentVolumeClaim"]

    case ownerVersion = ".metadata.ownerReferences[0].apiVersion"
    case ownerKind = ".metadata.ownerReferences[0].kind"
    case claims = ".spec.volumes[*].persistentVolumeClaim.claimName"
  }

  enum BindingColumn: String, ObjectColumn {
    static let table = "binding"
    static let kinds = ["ClusterRoleBinding", "RoleBinding"]

    case roleKind = ".roleRef.kind"
    case role = ".roleRef.name"
    case subjects = ".subjects"
  }

  /// The column that volume-objects-fact.sh computes, because JSONPath cannot filter rules by verb.
  enum RoleColumn: String, ObjectColumn {
    static let table = "role"
    static let kinds = ["ClusterRole", "Role"]

    case permissions
  }

  package static var template: String {
    ObjectRow<OwnedColumn>.template + ObjectRow<BindingColumn>.template
  }

  /// The owners of each claim and of the pods that mount it.
  fileprivate var claimOwners: [ObjectName: [Owner]] = [:]
  /// The resources that each ServiceAccount may update.
  fileprivate var permissions: [ObjectName: [String]] = [:]

  init(_ output: String) throws(Diagnostic) {
    for row in try ObjectRow<OwnedColumn>.all(in: output) {
      guard let owner = Owner(apiVersion: row[.ownerVersion], kind: row[.ownerKind]) else {
        continue
      }
      for claim in row.kind == "Pod" ? row.words(.claims) : [row.name.name] {
        claimOwners[ObjectName(namespace: row.name.namespace, name: claim), default: []]
          .append(owner)
      }
    }
    let roles = try ObjectRow<RoleColumn>.all(in: output)
    for binding in try ObjectRow<BindingColumn>.all(in: output) {
      let namespace = binding.name.namespace
      let role = ObjectName(
        namespace: binding[.roleKind] == "Role" ? namespace : "", name: binding[.role])
      let granted = roles.first { $0.name == role }?.words(.permissions) ?? []
      let subjects = try binding.json(.subjects)?.list ?? []
      for subject in subjects.compactMap(\.mapping) where subject["kind"]?.text == "ServiceAccount"
      {
        let account = ObjectName(
          namespace: subject["namespace"]?.text ?? namespace, name: subject["name"]?.text ?? "")
        permissions[account, default: []] += granted
      }
    }
  }
}

extension ClusterObjects {
  /// Returns the types of the custom resources that control a claim, or a workload or pod that mounts it.
  package func customOwners(of claim: ObjectName) -> [ClusterOperators.Owner] {
    let workloads = pausableObjects.filter { $0.runsContinuously && $0.mounts(claim) }
    return (workloads.compactMap(\.customOwner) + (operators.claimOwners[claim] ?? [])).uniqued()
  }

  /// Returns whether a workload appears to be the operator of one of the types.
  package func isOperator(_ workload: PausableObject, of owners: [ClusterOperators.Owner]) -> Bool {
    guard workload.runsContinuously, let granted = operators.permissions[workload.serviceAccount]
    else { return false }
    // A database may update the status of the resource that owns it.
    return owners.contains { $0 != workload.customOwner && granted.contains(where: $0.matches) }
  }
}
