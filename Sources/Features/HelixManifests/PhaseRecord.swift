import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The state of the manifest phases, stored in the ConfigMap `kube-system/helix-infra-phases`.
struct PhaseRecord: Sendable, Hashable {
  /// The names of phases that became ready after their last change.
  var readyPhases: Set<String> = []
  /// The keys of objects that a `once` phase has handed over to other managers.
  var handedOverKeys: Set<String> = []
  /// The keys of handed-over objects whose fields helix-infra no longer owns; see `FieldRelease`.
  var releasedKeys: Set<String> = []
  /// The completion records of Jobs with a TTL; see `ExpiringJob`.
  var completedJobs: Set<String> = []

  func isHandedOver(_ object: ManifestObject) -> Bool {
    handedOverKeys.contains(AppliedObjects.key(of: object))
  }

  static let fact = Fact<PhaseRecord>(
    "phases", command: "phases", batchScript: ObjectsQuery.script,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("whole") else { throw LiveObject.incompleteResponseError }
      return PhaseRecord(
        readyPhases: Set(lines.all("ready")), handedOverKeys: Set(lines.all("left")),
        releasedKeys: Set(lines.all("released")), completedJobs: Set(lines.all("done")))
    },
    summary: { record in
      var entries: [String] = record.readyPhases.map { "ready \($0)" }
      entries += record.handedOverKeys.map { "handed over \($0)" }
      entries += record.releasedKeys.map { "released \($0)" }
      entries += record.completedJobs.map { "done \($0)" }
      return entries.sorted().joined(separator: ", ")
    })

  /// Returns a jsonpath that prints the values of the given entries, concatenated.
  static func path(of entries: String...) -> String {
    entries.map { "{.data.\($0.replacing(".", with: #"\."#))}" }.joined()
  }

  /// Returns the jsonpath of the entry that records an object as handed over.
  static func handedOverPath(of object: ManifestObject) -> String {
    path(of: handedOverEntry(object))
  }

  /// Returns a jsonpath whose value is empty if the phase has never been ready.
  static func wasReadyPath(of phase: String) -> String {
    path(of: "ready.\(phase)", "was-ready.\(phase)")
  }

  /// Returns a merge patch that sets the given entries.
  ///
  /// A nil value removes the entry.
  static func patch(_ entries: [(key: String, value: String?)]) -> String {
    let members = entries.map { key, value in "\"\(key)\":\(value.map { "\"\($0)\"" } ?? "null")" }
    return #"{"data":{\#(members.joined(separator: ","))}}"#
  }

  /// Applies a merge patch, and creates the phase record if necessary.
  static func write(_ patch: String, titled title: String) -> Instruction {
    .run(
      titled: title,
      renderScript("\(ScriptLibrary.phaseRecord)\nhelix_write_record \(shellQuoted(patch))")
    )
  }

  /// Marks a ready phase as in progress, and records that it was ready before.
  static func markInProgress(_ phase: String) -> Instruction {
    let patch = patch([("ready.\(phase)", nil), ("was-ready.\(phase)", phase)])
    return .run(
      titled: "mark phase \(phase) as in progress",
      renderScript(
        """
        \(ScriptLibrary.phaseRecord)
        helix_recorded=$(helix_read_record \(shellQuoted(path(of: "ready.\(phase)")))) || exit 1
        [ -z "$helix_recorded" ] || helix_patch_record \(shellQuoted(patch))
        """))
  }

  /// Records that a phase is ready, and hands objects over to other managers.
  static func markReady(_ phase: String, leaving objects: [ManifestObject] = []) -> Instruction {
    let left = objects.map {
      (key: handedOverEntry($0), value: Optional(AppliedObjects.key(of: $0)))
    }
    let charts = objects.filter(HelmChartSpec.isHelmChart)
    return .run(
      titled: "mark phase \(phase) as ready",
      renderScript(
        .endPhase(
          patch: patch([("ready.\(phase)", phase)] + left),
          arguments: charts.flatMap { [$0.namespace ?? "default", $0.name] })))
  }

  /// Records that helix-infra no longer owns any field of the objects.
  static func markReleased(_ objects: [ManifestObject]) -> Instruction {
    let entries = objects.map(AppliedObjects.key).map {
      (key: "released.\(shortDigest($0))", value: Optional($0))
    }
    return write(patch(entries), titled: "record the released objects")
  }

  private static func handedOverEntry(_ object: ManifestObject) -> String {
    "left.\(shortDigest(AppliedObjects.key(of: object)))"
  }
}
