import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A Job with `ttlSecondsAfterFinished`, which must not run again after Kubernetes has deleted it.
///
/// The TTL would also delete a failed Job, possibly before helix-infra has seen the failure. The Job is therefore first
/// applied without its TTL. The TTL is added after the Job's completion is recorded in the `PhaseRecord`.
struct ExpiringJob {
  static let ttlPath = ["spec", "ttlSecondsAfterFinished"]
  private let manifest: ManifestObject

  /// Returns nil unless the object is a Job with a TTL.
  ///
  /// Also returns nil for a suspended Job, because it does not run.
  init?(_ manifest: ManifestObject) {
    guard manifest.group == "batch", manifest.kind == "Job",
      manifest.body["spec"]?.mapping?["suspend"]?.value != .bool(true),
      case .integer? = manifest.body["spec"]?.mapping?[Self.ttlPath[1]]?.value
    else { return nil }
    self.manifest = manifest
  }

  /// The completion record, which consists of the Job's key and a digest of its pod template.
  ///
  /// The digest makes the Job run again when its template changes.
  var completion: String {
    let template = manifest.body["spec"]?.mapping?["template"].map(Self.canonicalText) ?? ""
    return "\(AppliedObjects.key(of: manifest)) \(shortDigest(template))"
  }

  /// Returns the Job's key from a completion record.
  static func key(in completion: String) -> String { String(completion.prefix { $0 != " " }) }

  /// Removes a completion record, so that the Job runs again.
  static func clearCompletion(_ completion: String) -> Instruction {
    PhaseRecord.write(
      PhaseRecord.patch([(recordKey(completion), nil)]),
      titled: "remove the completion record of a Job"
    )
  }

  var manifestWithoutTTL: Mapping {
    ClusterObject.bodyToApply(manifest).replacing(Self.ttlPath, with: nil)
  }

  /// The merge patch that adds the Job's completion to the `PhaseRecord`.
  var completionPatch: String { PhaseRecord.patch([(Self.recordKey(completion), completion)]) }

  /// An instruction that fails unless the Job is recorded as complete.
  ///
  /// It checks the recorded completion because the Job itself may have been deleted.
  var requireCompletion: Instruction {
    let message = "\(manifest.title) has not completed; check its logs, and delete it"
    return .run(
      titled: "check that \(manifest.title) has completed",
      renderScript(
        """
        \(ScriptLibrary.phaseRecord)
        helix_recorded=$(helix_read_record \(shellQuoted(completionPath))) || exit 1
        [ "$helix_recorded" = \(shellQuoted(completion)) ] || { echo \(shellQuoted(message)) >&2; exit 1; }
        """))
  }

  /// Wraps an instruction so that it is skipped if the Job has already expired.
  ///
  /// The check runs at apply time, because the plan may not have detected the expiry.
  func skippedIfExpired(_ instruction: Instruction) -> Instruction {
    let check =
      renderScript(
        .skipExpiredJob(
          completionPath: completionPath, completion: completion, object: manifest.library)) + "\n"
    switch instruction {
    case .run(let script):
      // Insert the check after the title comment, which must remain the first line.
      let title = script.hasPrefix("# ") ? "\(script.prefix { $0 != "\n" })\n" : ""
      return .run(script: title + check + String(script.dropFirst(title.count)))
    case .feed(var feed):
      feed.script = check + feed.script
      return .feed(feed)
    case .wait(var wait):
      wait.script = check + wait.script
      return .wait(wait)
    case .launch, .reboot, .write, .install, .upload, .download, .replicate, .learn, .fetch,
      .provider:
      return instruction
    }
  }

  private var completionPath: String { PhaseRecord.path(of: Self.recordKey(completion)) }

  private static func recordKey(_ completion: String) -> String {
    "done.\(shortDigest(key(in: completion)))"
  }

  /// Serializes a node with sorted keys.
  private static func canonicalText(_ node: YAMLNode) -> String {
    if let list = node.list { return "[\(list.map(canonicalText).joined(separator: ","))]" }
    guard let mapping = node.mapping else { return JSONText.write(node) }
    let entries = mapping.entries.map { "\($0.key):\(canonicalText($0.value))" }
    return "{\(entries.sorted().joined(separator: ","))}"
  }
}
