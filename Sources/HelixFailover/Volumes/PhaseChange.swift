import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// One phase of a move as a single step, computed from the objects that the move has just read.
struct PhaseChange: Resource, ClusterOperation {
  /// The resource type in the plan.
  let type: String
  let title: String
  let host: HostName
  var fields: [FieldChange] = []
  let reason: String
  let instructions: [Instruction]
  /// The limit in seconds, in addition to those of its waits.
  var timeout = 1800
  let leavesDrift = true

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

  /// Creates the patch of a PersistentVolume, for which kubectl ignores the namespace.
  init(_ volume: PersistentVolume, _ patch: ManifestValue) {
    self.init(
      type: "persistentvolumes", name: ObjectName(namespace: "default", name: volume.name), patch)
  }
}

extension Instruction {
  /// Returns the instruction that applies patches in order; none if there is no patch.
  static func patching(_ patches: [ObjectPatch], titled title: String) -> [Instruction] {
    guard !patches.isEmpty else { return [] }
    let lines = patches.map { "\($0.type) \($0.name.namespace) \($0.name.name) \($0.json)\n" }
    let script = renderScript(PackageResources.patch_objects_sh, using: [.kubectl])
    return [.feed(StdinScript(title, script: script, input: TemplateText(lines.joined())))]
  }

  /// Returns the instruction that runs kubectl on a server.
  static func kubectl(_ arguments: [String], titled title: String) -> Instruction {
    .run(titled: title, kubectlScript(arguments))
  }
}

/// Returns a script that runs kubectl on a server.
func kubectlScript(_ arguments: [String]) -> String {
  "\(ScriptLibrary.kubectl)\nhelix_kubectl \(arguments.map(shellQuoted).joined(separator: " "))"
}

extension ManifestValue {
  /// The value that removes a key in a merge patch.
  static var null: ManifestValue { .node(YAMLNode(.null, at: SourceLocation(file: ""))) }
}
