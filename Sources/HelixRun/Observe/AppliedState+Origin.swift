import HelixModel
package import HelixPlan

/// Decides whether a difference comes from the user's files, from the host, or from another version of helix-infra.
extension AppliedState {
  /// Sets the origin of the changes of a plan, except for some resource types; `sources` is the digest of all files.
  package func attribute(_ plan: inout Plan, sources: String, except types: Set<String>) {
    let steps = plan.stepsByID
    var changedInFiles: Set<ResourceAddress> = []
    for (index, change) in plan.changes.enumerated()
    where change.action != .none && !types.contains(change.address.kind) {
      // Ansible's tasks have no steps, and no state that a host could record.
      guard !change.steps.isEmpty, let host = Self.host(of: change, steps), let known = known[host]
      else { continue }
      let record = Record(known: known, change: change, steps: steps, sources: sources)
      switch record.cause(generated: plan.notes.generated[change.address]) {
      case .files:
        changedInFiles.insert(change.address)
        plan.changes[index].origin = .files
      case .helixInfra:
        plan.changes[index].changedInHelixInfra = true
      case .host:
        // A change that depends on an edit of the source files may be caused by that edit.
        let followsEdit = change.steps.contains { id in
          steps[id]?.after.contains { changedInFiles.contains($0.address) } ?? false
        }
        let isExplained = followsEdit || plan.notes.consequences.contains(change.address)
        if !isExplained { plan.changes[index].origin = .host }
      case .unknown: break
      }
    }
  }
}

/// What one host has recorded about one change.
private struct Record {
  enum Cause { case files, host, helixInfra, unknown }

  let known: [String: String]
  let change: Change
  let steps: [StepID: Step]
  let sources: String

  private var hasSameFiles: Bool { known[AppliedState.sources] == sources }

  func cause(generated: GeneratedContent?) -> Cause {
    if generated?.replacesEarlierVersion == true { return .helixInfra }
    guard known[AppliedState.unsettled] == nil else { return .unknown }
    guard let generated, !change.fields.isEmpty else { return filesOrHost }
    let isFixed = change.fields.allSatisfy { generated.fixedFields.contains($0.name) }
    guard hasSameFiles || isFixed else { return filesOrHost }
    switch hasChanged(generated) {
    case .some(true): return hasEditedValue ? .host : .helixInfra
    case .some(false): return .host
    case .none: return .unknown
    }
  }

  private var filesOrHost: Cause {
    if hasSameFiles { return .host }
    let recorded = AppliedState.fields(of: change, steps).filter { known[$0.key] != nil }
    guard !recorded.isEmpty else { return .unknown }
    return recorded.allSatisfy { known[$0.key] == $0.value } ? .host : .files
  }

  /// The fields that are plain values and that a run has set, with the digest of what it set.
  private var appliedValues: [(field: FieldChange, digest: String)] {
    change.fields.filter { $0.diff == nil }.compactMap { field in
      known[AppliedState.key(of: field, in: change)].map { (field, $0) }
    }
  }

  /// Whether the host no longer has a value that a run has set.
  private var hasEditedValue: Bool {
    appliedValues.contains { $0.digest != shortDigest($0.field.before ?? "") }
  }

  /// Returns whether the generated content differs from that of the last apply; nil if that is unknown.
  private func hasChanged(_ generated: GeneratedContent) -> Bool? {
    let digest = shortDigest(generated.text)
    if let recorded = known[AppliedState.generatedKey(of: change.address)] {
      return recorded != digest
    }
    // Earlier versions recorded only the fields that they changed, a diff by all content that the change wrote.
    let values = appliedValues
    if values.contains(where: { $0.digest != shortDigest($0.field.after ?? "") }) { return true }
    if values.count == change.fields.count { return false }
    let recorded = Set(known.filter { $0.key.hasPrefix("\(change.address)\t") }.values)
    let written = shortDigest(AppliedState.written(by: change, steps))
    if recorded.contains(digest) || recorded.contains(written) { return false }
    return !recorded.isEmpty && change.fields.contains { $0.diff != nil } ? true : nil
  }
}
