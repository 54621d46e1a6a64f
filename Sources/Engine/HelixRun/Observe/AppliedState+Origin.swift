import HelixModel
package import HelixPlan

/// Decides whether a difference comes from the user's files or from the host.
extension AppliedState {
  /// Sets the origin of each change, except for the given resource types; `sources` is the digest of all source files.
  package func attribute(_ plan: inout Plan, sources: String, except types: Set<String>) {
    let steps = plan.stepsByID
    var changedInFiles: Set<ResourceAddress> = []
    for (index, change) in plan.changes.enumerated()
    where change.action != .none && !types.contains(change.address.kind) {
      let origin = self.origin(of: change, steps, sources: sources)
      let mayBeRotation = Self.mayBeRotation(change, steps)
      if origin == .files || mayBeRotation { changedInFiles.insert(change.address) }
      // A change that depends on an edit of the source files may be caused by that edit.
      let followsEdit = change.steps.contains { id in
        steps[id]?.after.contains { changedInFiles.contains($0.address) } ?? false
      }
      let isExplained =
        mayBeRotation || followsEdit || plan.notes.consequences.contains(change.address)
      plan.changes[index].origin = origin == .host && isExplained ? nil : origin
    }
  }

  /// Returns whether a rotated secret could explain a changed field; records cover secret names, not values.
  private static func mayBeRotation(_ change: Change, _ steps: [StepID: Step]) -> Bool {
    let instructions = change.steps.flatMap { steps[$0]?.instructions ?? [] }
    guard change.action == .update,
      let writing = instructions.first(where: { $0.content?.containsSecret == true })
    else { return false }
    return change.fields.contains { field in
      if let diff = field.diff { return replacesOnlyPlaceholders(diff) }
      if let before = field.before {
        return before.contains("‹") || field.name == FieldChange.fingerprint
      }
      // No old value means a missing key in a Kubernetes Secret, but for a file only that the value was not read.
      guard case .write = writing else { return false }
      return true
    }
  }

  /// Whether a diff replaces only lines with a placeholder such as `‹redacted›`, or one for the whole content.
  private static func replacesOnlyPlaceholders(_ diff: String) -> Bool {
    // The redacted copy of a file may lack its comments.
    let lines = diff.split(separator: "\n").filter { !$0.hasPrefix("+#") && !$0.hasPrefix("-#") }
    let removed = lines.filter { $0.hasPrefix("-") }
    if removed.count == 1, removed[0].hasPrefix("-‹") { return true }
    return removed.allSatisfy { $0.contains("‹") }
      && removed.count == lines.count(where: { $0.hasPrefix("+") })
  }

  /// Returns the origin of a change, or nil if unknown; `.host` means that the desired state has not changed.
  private func origin(
    of change: Change, _ steps: [StepID: Step], sources: String
  ) -> Change.Origin? {
    // Ansible's tasks have no steps, and no state that a host could record.
    guard !change.steps.isEmpty, let host = Self.host(of: change, steps), let known = known[host],
      known[Self.unsettled] == nil
    else { return nil }
    let hasSameFiles = known[Self.sources] == sources
    // Another build may derive another desired state from the same files.
    if hasSameFiles, known[Self.buildKey] == build { return .host }
    let recorded = Self.fields(of: change, steps).filter { known[$0.key] != nil }
    guard !recorded.isEmpty else { return nil }
    if recorded.allSatisfy({ known[$0.key] == $0.value }) { return .host }
    return hasSameFiles ? nil : .files
  }
}
