import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// What surrounds the apply of an object that a user has created or changed with kubectl.
enum ObjectAdoption {
  /// The plan's entry for the removal of the annotation; nil if the object does not have it.
  static func lastAppliedRemoval(from live: Mapping) -> FieldChange? {
    let annotation = live["metadata"]?.mapping?["annotations"]?.mapping?[LiveSecret.lastApplied]
    return annotation.map { _ in
      FieldChange(
        "metadata.annotations[\(LiveSecret.lastApplied)]", before: "a copy of an earlier manifest")
    }
  }

  /// POSIX sh that removes the annotation of client-side apply.
  ///
  /// It must run before the apply.
  ///
  /// Otherwise kubectl transfers all fields of the annotation's owner to helix-infra and applies a second time,
  /// which deletes those that the manifest omits. A dry run does not show that (kubernetes/kubectl
  /// pkg/cmd/apply/apply.go, `migrateToSSAIfNecessary`).
  static func removeLastApplied(from manifest: ManifestObject) -> String {
    manifest.kubectl("annotate \(LiveSecret.lastApplied)-")
  }

  /// Removes the managed fields entries of kubectl's commands, which changes no value.
  ///
  /// It runs after the apply.
  ///
  /// The API keeps a field as long as any manager owns it, so a field that such a command has set to the
  /// manifest's value could never be removed from the manifest. Entries are addressed by index, and a status
  /// update reorders them: hence the test operations and the retries.
  static func releaseManualFields(of manifest: ManifestObject) -> Instruction {
    let entries =
      "{range .items[0].metadata.managedFields[*]}{.manager}/{.operation}/{.subresource}"
      + #"{"\n"}{end}"#
    return .run(
      script: #"""
        # remove kubectl as a field manager of \#(manifest.title)
        \#(ScriptLibrary.kubectl)
        for helix_attempt in 1 2 3 4 5; do
          helix_entries=$(\#(manifest.kubectl("get --show-managed-fields -o jsonpath=\(shellQuoted(entries))")))
          helix_patch=$(printf '%s\n' "$helix_entries" | awk -F / '
            /^(\#(LiveObject.hands.joined(separator: "|")))\/Update\/$/ {
              path = "\"path\":\"/metadata/managedFields/" (NR - 1)
              check = "{\"op\":\"test\"," path "/manager\",\"value\":\"" $1 "\"}"
              patch = "," check ",{\"op\":\"remove\"," path "\"}" patch
            }
            END { print substr(patch, 2) }')
          [ -n "$helix_patch" ] || exit 0
          if \#(manifest.kubectl("patch --type=json -p \"[$helix_patch]\"")); then exit 0; fi
        done
        exit 1
        """#)
  }
}

// MARK: - Fields that kubectl still owns

extension ObjectAdoption {
  /// The paths that both helix-infra and a kubectl command own.
  ///
  /// They remain if `releaseManualFields` has not run: after an interrupted run, or an adoption by version 0.1.
  static func sharedFields(of object: Mapping) -> Set<[String]> {
    manualFields(of: object).intersection(appliedFields(of: object))
  }

  /// Reports shared fields that have left the manifest.
  ///
  /// The apply would keep them, and no dry run can show their removal.
  static func blockedRemoval(in manifest: ManifestObject, live: Mapping, after: Mapping)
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
      reason: "the API would keep \(names.sorted().joined(separator: ", "))",
      remedy:
        "restore them in the manifest and apply once, which makes helix-infra their only owner;"
        + " then remove them again", at: .source(manifest.location))
  }

  /// The fields of the entries that `releaseManualFields` removes.
  private static func manualFields(of object: Mapping) -> Set<[String]> {
    fields(of: object, managers: LiveObject.hands, operation: "Update")
  }

  private static func appliedFields(of object: Mapping) -> Set<[String]> {
    fields(of: object, managers: [LiveObject.manager], operation: "Apply")
  }

  private static func fields(of object: Mapping, managers: [String], operation: String) -> Set<
    [String]
  > {
    let entries = LiveObject.holdings(of: object).filter {
      managers.contains($0["manager"]?.text ?? "") && $0["operation"]?.text == operation
        && $0["subresource"] == nil
    }
    return Set(entries.compactMap { $0["fieldsV1"]?.mapping }.flatMap(leaves))
  }

  private static func leaves(of fields: Mapping) -> [[String]] {
    fields.entries.flatMap { entry -> [[String]] in
      let below = entry.value.mapping.map(leaves) ?? []
      return below.isEmpty ? [[entry.key]] : below.map { [entry.key] + $0 }
    }
  }
}
