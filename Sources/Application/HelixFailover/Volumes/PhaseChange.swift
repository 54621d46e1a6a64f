import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A failover or failback phase that runs as a single step.
///
/// Its instructions are computed in advance from the current Kubernetes objects.
struct PhaseChange: Resource, ClusterOperation {
  /// The resource type in the plan.
  let type: String
  let title: String
  let host: HostName
  var fields: [FieldChange] = []
  let reason: String
  let instructions: [Instruction]
  /// The timeout in seconds, in addition to the timeouts of the waits.
  var timeout = 1800
  let leavesDrift = true

  var connectsToHosts: Bool { host != .aws }
  var address: ResourceAddress { ResourceAddress(.cluster, kind: type) }
  var requiredFacts: [FactQuery] { host == .aws ? [] : [FactQuery(RestoreMark.fact, on: host)] }

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    [self]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: fields, reason: reason,
        steps: [step("run", title, on: host, instructions, timeout: timeout)]))
  }
}

/// A JSON merge patch for one object.
struct ObjectPatch {
  let type: String
  let name: ObjectName
  let json: String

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
  static func retaining(_ volume: PersistentVolume) -> ObjectPatch {
    ObjectPatch(volume, ["spec": ["persistentVolumeReclaimPolicy": "Retain"]])
  }
}

extension ManifestValue {
  /// The value that removes a key in a merge patch.
  static var null: ManifestValue { .node(YAMLNode(.null, at: SourceLocation(file: ""))) }
}
