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

  private static let checkScript = renderScript(.checkRollouts)
}
