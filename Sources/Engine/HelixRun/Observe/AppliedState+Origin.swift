import HelixModel
package import HelixPlan

/// Decides whether a difference comes from the user's files or from the host.
extension AppliedState {
  /// Sets the origin of each change, except for the given resource types.
  ///
  /// `sources` is the digest of all source files.
  package func assignOrigins(_ plan: inout Plan, sources: String, except types: Set<String>) {
    let steps = plan.stepsByID
    var changedInFiles: Set<ResourceAddress> = []
    func followsEdit(_ id: StepID) -> Bool {
      steps[id].map(steps.prerequisites)?.contains { changedInFiles.contains($0.address) } ?? false
    }
    for (index, change) in plan.changes.enumerated()
    where change.action != .none && !types.contains(change.address.kind) {
      let origin = self.origin(of: change, steps, plan.notes, sources: sources)
      let mayBeSecretRotation = Self.mayBeSecretRotation(change, steps)
      if origin == .files || mayBeSecretRotation { changedInFiles.insert(change.address) }
      // Do not report drift if the change depends on an edited resource, because that edit may be the cause.
      let isExplained: Bool =
        origin == .host
        && (mayBeSecretRotation || change.steps.contains(where: followsEdit)
          || plan.notes.triggeredChanges.contains(change.address))
      plan.changes[index].origin = isExplained ? nil : origin
    }
  }

  /// Returns whether a rotated secret could explain a changed field.
  ///
  /// The applied state cannot reveal a rotation, because its digests cover the names of secrets but not their values.
  private static func mayBeSecretRotation(_ change: Change, _ steps: [StepID: Step]) -> Bool {
    let instructions = change.steps.flatMap { steps[$0]?.instructions ?? [] }
    guard change.action == .update,
      let writing = instructions.first(where: { $0.content?.containsSecret == true })
    else { return false }
    return change.fields.contains { field in
      if let diff = field.diff { return replacesOnlyPlaceholders(diff) }
      if let before = field.before {
        return before.contains("‹") || field.name == FieldChange.fingerprint
      }
      // The field has no old value. In a Kubernetes Secret, this means that the key is missing, which rules out a
      // rotation. In a file, it means only that the old value was not read.
      guard case .write = writing else { return false }
      return true
    }
  }

  /// Returns whether a diff replaces only lines containing a placeholder such as `‹redacted›`.
  ///
  /// A single placeholder for the whole content also counts.
  private static func replacesOnlyPlaceholders(_ diff: String) -> Bool {
    // Ignore comment lines, because the redacted copy of a file may lack them.
    let lines = diff.split(separator: "\n").filter { !$0.hasPrefix("+#") && !$0.hasPrefix("-#") }
    let removed = lines.filter { $0.hasPrefix("-") }
    if removed.count == 1, removed[0].hasPrefix("-‹") { return true }
    return removed.allSatisfy { $0.contains("‹") }
      && removed.count == lines.count(where: { $0.hasPrefix("+") })
  }

  /// Determines whether a change comes from an edit to the user's files or from drift on the host.
  ///
  /// - Returns: `.files` if an edit changed the desired state since it was last applied, `.host` if the desired state
  ///   is unchanged, or nil if the cause is unknown.
  private func origin(
    of change: Change, _ steps: [StepID: Step], _ notes: PlanNotes, sources: String
  ) -> Change.Origin? {
    // Skip changes without steps, such as Ansible tasks, because hosts record no state for them.
    guard !change.steps.isEmpty, let host = Self.host(of: change, steps),
      let known = recordedDigests[host],
      known[Self.intentionalDriftKey] == nil
    else { return nil }
    let hasSameFiles = known[Self.sourcesKey] == sources
    // Compare the build too, because a different build may derive a different desired state from the same files.
    if hasSameFiles, known[Self.buildKey] == buildID { return .host }
    let recorded = Self.fieldDigests(of: change, steps).filter { known[$0.key] != nil }
    guard !recorded.isEmpty else { return nil }
    if recorded.allSatisfy({ known[$0.key] == $0.value }) {
      // An edit may have caused a removal, even if the change's other fields are as recorded.
      let hasRemoval = change.fields.contains { $0.diff == nil && $0.after == nil }
      return hasRemoval && !hasSameFiles ? nil : .host
    }
    let contents: [TemplateText] = notes.equivalentContents[change.address]?() ?? []
    let equivalents: [String?] = contents.map { shortDigest($0.displayText) }
    if recorded.allSatisfy({ known[$0.key] == $0.value || equivalents.contains(known[$0.key]) }) {
      return .host
    }
    return hasSameFiles ? nil : .files
  }
}
