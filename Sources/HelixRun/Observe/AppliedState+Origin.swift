import HelixModel
package import HelixPlan

/// Decides whether a difference comes from the user's files or from the host.
extension AppliedState {
  /// Sets the origin of the changes of a plan, except for some resource types; `sources` is the digest of all files.
  package func attribute(_ plan: inout Plan, sources: String, except types: Set<String>) {
    let steps = plan.stepsByID
    var changedInFiles: Set<ResourceAddress> = []
    for (index, change) in plan.changes.enumerated()
    where change.action != .none && !types.contains(change.address.kind) {
      let origin = self.origin(of: change, steps, sources: sources)
      if origin == .files { changedInFiles.insert(change.address) }
      // A change that depends on an edit of the source files may be caused by that edit.
      let followsEdit = change.steps.contains { id in
        steps[id]?.after.contains { changedInFiles.contains($0.address) } ?? false
      }
      let isExplained = followsEdit || plan.notes.consequences.contains(change.address)
      plan.changes[index].origin = origin == .host && isExplained ? nil : origin
    }
  }

  /// Returns the host only if the desired state is the one that was applied; nil if the origin is unknown.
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
