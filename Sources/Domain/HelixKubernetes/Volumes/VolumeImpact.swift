package import HelixModel
package import HelixPlan

/// Describes in a plan which volumes a change deletes, makes inaccessible or puts at risk.
package struct VolumeImpact: Sendable {
  /// The affected volumes; nil if the volumes could not be listed.
  private let losses: [VolumeLoss]?

  package static let unknown = VolumeImpact(nil)
  /// The number of claims that the one-line summary names for each effect; `fields` names all of them.
  private static let maxSummarizedClaims = 3

  package init(_ losses: [VolumeLoss]?) { self.losses = losses }

  package init(ofRemoving nodes: [String], disk: VolumeLoss.Disk, from volumes: ClusterVolumes?) {
    losses = volumes.map { $0.localLosses(on: nodes, disk: disk) + $0.possibleLosses(on: nodes) }
  }

  /// The losses to declare in a change.
  package var dataLosses: [DataLoss] {
    losses?.map { DataLoss(of: $0.entry.title, $0.effect) } ?? [.unlistedVolumes]
  }

  /// One field for each affected volume.
  package var fields: [FieldChange] {
    guard let losses else {
      return [FieldChange("volumes", note: "unknown, because the Kubernetes API did not list them")]
    }
    return losses.map {
      FieldChange($0.entry.title, note: "\($0.explanation); \($0.entry.backupDescription)")
    }
  }

  /// Returns the disruption text for the plan: `other`, followed by the affected claims.
  package func disruption(after other: String?) -> String? {
    let parts = [
      other, losses == nil ? "may affect volumes that could not be listed" : nil,
      summary("deletes the data of", .deleted), summary("strands the data of", .stranded),
      summary("may lose the data of", .atRisk),
    ].compactMap(\.self)
    return parts.isEmpty ? nil : parts.joined(separator: ", ")
  }

  /// A warning with the next step for each claim that stays bound to a removed node.
  package var warnings: [Diagnostic] {
    localEntries.filter { !$0.volume.isReleased }.map { entry in
      let claim = entry.volume.claim
      return Diagnostic(
        "\(entry.title) loses its volume \(entry.volume.dataLocation)",
        reason: "a local volume does not move to another node; \(entry.backupDescription)",
        remedy:
          "copy or back up the data first, if the node still has it; after the removal, delete"
          + " the claim \(claim.name) and its pods in namespace \(claim.namespace), create it again,"
          + " and restore the data", severity: .warning)
    }
  }

  private var localEntries: [ClusterVolumes.Entry] {
    (losses ?? []).map(\.entry).filter { $0.node != nil }
  }

  private func summary(_ phrase: String, _ effect: DataLoss.Effect) -> String? {
    let titles = (losses ?? []).filter { $0.effect == effect }.map(\.entry.title)
    guard !titles.isEmpty else { return nil }
    let omitted = titles.count - Self.maxSummarizedClaims
    return "\(phrase) \(titles.prefix(Self.maxSummarizedClaims).joined(separator: " and "))"
      + (omitted > 0 ? " and \(omitted) more" : "")
  }
}
