import HelixApp
import HelixModel
import HelixSpec

/// The phases for the data that a move does not restore.
extension FailoverSites {
  func protectDataLeftBehind(at name: SiteName) async throws {
    try await runner.runBestEffort(
      "the volumes and backups of the former site are not protected from deletion",
      remedy: "before you delete a claim, set the reclaim policy of its volume to Retain"
    ) {
      let objects = try await objects(at: name)
      // Once the target serves, the newest backups are its own.
      let backups =
        outline?.volumes == .kept
        ? [] : objects.lastBackups(for: target.target, restored: selectedCoverage?.backup?.name)
      guard let phase = objects.protectionPhase(extending: backups) else { return }
      try await runner.apply(
        phase, at: home.platform(of: name).hosts(), skipsUnreachableHosts: true)
    }
  }

  func approveDataLoss(at name: SiteName) async throws {
    guard let outline, !outline.volumes.keepsDestinationData, !isDataLossApproved else { return }
    var coverage = selectedCoverage
    if !restoresVolumes, outline.coverage == nil {
      coverage = try? await VolumeCoverage(objects(at: name), target.target, backup: nil)
      ui.show(.volumes(coverage))
    }
    guard let coverage, coverage.hasLosses(missingFrom: outline.coverage) else { return }
    if let point = outline.recoveryPoint(coverage) { ui.show(.dataLoss(point)) }
    if !home.settings.autoApprove {
      do {
        try await ui.awaitApproval(
          of: "Continue the move to \(name) with this data?", typing: target.name.rawValue,
          otherwise: "use --auto-approve")
      } catch is Failure {
        throw Diagnostic(
          "not approved; no volume was replaced, and traffic was not switched",
          remedy: restoresVolumes ? "to select another backup, add --backup NAME" : nil)
      }
    }
    isDataLossApproved = true
  }
}
