import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The adoption of an object that a user has created or changed with kubectl.
enum ObjectAdoption {
  /// Returns the field change that removes the last-applied-configuration annotation; nil if the object has none.
  static func lastAppliedRemoval(from live: Mapping) -> FieldChange? {
    let annotation = live["metadata"]?.mapping?["annotations"]?.mapping?[
      LiveSecret.lastAppliedAnnotation]
    return annotation.map { _ in
      FieldChange(
        "metadata.annotations[\(LiveSecret.lastAppliedAnnotation)]",
        before: "a copy of an earlier manifest")
    }
  }

  /// Removes kubectl's entries from `managedFields` after the apply, without changing any value.
  ///
  /// The API keeps a field as long as any manager owns it. If kubectl remained a co-owner, deleting the field from the
  /// manifest would not remove it from the object.
  static func releaseManualFields(of manifest: ManifestObject) -> Instruction {
    .run(
      titled: "remove kubectl as a field manager of \(manifest.title)",
      renderScript(
        .releaseManualFields(
          managers: LiveObject.manualManagers.joined(separator: "|"), kubectl: manifest.kubectl,
          object: manifest.library)))
  }
}

// MARK: - Fields that kubectl still owns

extension ObjectAdoption {
  /// Returns the paths of the fields owned by both helix-infra and kubectl.
  ///
  /// Fields stay shared until `releaseManualFields` runs. An interrupted run or an adoption by helix-infra 0.1 can
  /// leave such fields behind.
  static func sharedFields(of object: Mapping) -> Set<[String]> {
    manualFields(of: object).intersection(appliedFields(of: object))
  }

  /// Returns an error if a field was removed from the manifest while kubectl still co-owns it.
  ///
  /// The apply would keep the field, and a dry run cannot preview its removal.
  static func blockedFieldRemovalError(in manifest: ManifestObject, live: Mapping, after: Mapping)
    -> Diagnostic?
  {
    let applied = appliedFields(of: after)
    let kept = sharedFields(of: live).intersection(manualFields(of: after)).filter { path in
      !applied.contains { $0.starts(with: path) }
    }
    guard !kept.isEmpty else { return nil }
    let names = kept.filter { $0.last != "." }.map { path in
      String(
        path.map { $0.hasPrefix("f:") ? ".\($0.dropFirst(2))" : "[\($0.dropFirst(2))]" }.joined()
          .dropFirst())
    }
    return Diagnostic(
      "cannot remove fields of \(manifest.title) that kubectl also owns",
      reason: "server-side apply would keep \(names.sorted().joined(separator: ", "))",
      remedy:
        "restore the fields in the manifest and run apply to make helix-infra their only owner,"
        + " then remove them again",
      at: .source(manifest.location))
  }

  /// Returns the paths of the fields owned by kubectl, which `releaseManualFields` releases.
  private static func manualFields(of object: Mapping) -> Set<[String]> {
    fields(of: object, managers: LiveObject.manualManagers, operation: "Update")
  }

  private static func appliedFields(of object: Mapping) -> Set<[String]> {
    fields(of: object, managers: [LiveObject.manager], operation: "Apply")
  }

  private static func fields(of object: Mapping, managers: [String], operation: String) -> Set<
    [String]
  > {
    let entries = LiveObject.managedFields(of: object).filter {
      managers.contains($0["manager"]?.text ?? "") && $0["operation"]?.text == operation
        && $0["subresource"] == nil
    }
    return Set(entries.compactMap { $0["fieldsV1"]?.mapping }.flatMap(leafPaths))
  }

  private static func leafPaths(of fields: Mapping) -> [[String]] {
    fields.entries.flatMap { entry -> [[String]] in
      let below = entry.value.mapping.map(leafPaths) ?? []
      return below.isEmpty ? [[entry.key]] : below.map { [entry.key] + $0 }
    }
  }
}
