import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The parts of an object's step that share a kubectl call with other objects.
enum ObjectBatch {
  /// Returns the object's part of a shared apply; `isUnknown` is set if the plan could not read the object.
  static func apply(
    _ object: ClusterObject, isUnknown: Bool, replacing instructions: [Instruction]
  ) -> BatchableWork.Part {
    let script = renderScript(
      .applyObjects(
        force: object.options.forcesConflicts ? "--force-conflicts" : "", isUnknown: isUnknown))
    return BatchableWork.Part(
      script: script,
      input: "\(AppliedObjects.key(of: object.manifest))\t\(ObjectsQuery.oneLine(object.json))",
      replaces: instructions)
  }

  /// Returns the object's part of a shared poll; none if it has no rollout or is not batchable.
  static func checks(of object: ClusterObject, replacing instructions: [Instruction])
    -> [BatchableWork.Part]
  {
    guard object.isBatchable, let rollout = object.rollout else { return [] }
    let columns = [rollout.subjectKey, rollout.check.rawValue, rollout.subject.identityJSON]
    return [
      BatchableWork.Part(
        script: checkScript, input: columns.joined(separator: "\t"), replaces: instructions)
    ]
  }

  /// Returns the shared counterparts of the three instructions of an `ObjectRemoval`.
  static func removal(
    of object: ManifestObject, deletion: Instruction, wait: Instruction, untracking: Instruction
  ) -> BatchableWork {
    let key: String = AppliedObjects.key(of: object)
    let value: String = AppliedObjects.value(of: object)
    return BatchableWork(
      change: .init(script: deletionScript, input: "\(key) \(value)", replaces: [deletion]),
      checks: [.init(script: deletionCheckScript, input: value, replaces: [wait])],
      completion: .init(
        script: untrackingScript, input: untrackingInput(of: object), replaces: [untracking]))
  }

  static func untrackingInput(of object: ManifestObject) -> String {
    JSONText.write(.text(AppliedObjects.key(of: object)))
  }

  private static let checkScript = renderScript(.checkRollouts)
  private static let deletionScript: String = renderScript(.deleteObjects)
  private static let deletionCheckScript: String = renderScript(.checkDeletions)
  static let untrackingScript: String = renderScript(
    .untrackObjects(namespace: AppliedObjects.namespace, name: AppliedObjects.name))
}
