import HelixCluster
package import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// A failover or failback phase that runs as a single step.
///
/// Its instructions are computed in advance from the current Kubernetes objects.
package struct PhaseChange: Resource, ClusterOperation {
  /// The resource type in the plan.
  package let type: String
  package let title: String
  package let host: HostName
  package var fields: [FieldChange] = []
  package let reason: String
  package let instructions: [Instruction]
  /// The timeout in seconds, in addition to the timeouts of the waits.
  package var timeout = 1800
  let leavesDrift = true

  package init(
    type: String, title: String, host: HostName, fields: [FieldChange] = [], reason: String,
    instructions: [Instruction], timeout: Int = 1800
  ) {
    self.type = type
    self.title = title
    self.host = host
    self.fields = fields
    self.reason = reason
    self.instructions = instructions
    self.timeout = timeout
  }

  var connectsToHosts: Bool { host != .aws }
  package var address: ResourceAddress { ResourceAddress(.cluster, kind: type) }
  package var requiredFacts: [FactQuery] {
    host == .aws ? [] : [FactQuery(RestoreMark.fact, on: host)]
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    [self]
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: fields, reason: reason,
        steps: [step("run", title, on: host, instructions, timeout: timeout)]))
  }
}

/// A JSON merge patch for one object.
package struct ObjectPatch {
  package let type: String
  package let name: ObjectName
  package let json: String

  init(type: String, name: ObjectName, _ patch: ManifestValue) {
    self.type = type
    self.name = name
    json = patch.json
  }

  /// Creates a patch for a PersistentVolume.
  ///
  /// The namespace is a placeholder that kubectl ignores.
  init(_ volume: PersistentVolume, _ patch: ManifestValue) {
    self.init(
      type: "persistentvolumes", name: ObjectName(namespace: "default", name: volume.name), patch)
  }

  /// Returns the patch that keeps a volume from being deleted with its claim.
  package static func retaining(_ volume: PersistentVolume) -> ObjectPatch {
    ObjectPatch(volume, ["spec": ["persistentVolumeReclaimPolicy": "Retain"]])
  }
}

extension ManifestValue {
  /// The value that removes a key in a merge patch.
  package static var null: ManifestValue { .node(YAMLNode(.null, at: SourceLocation(file: ""))) }
}
