import HelixApp
import HelixClusterRecord
import HelixModel
import HelixSpec
import HelixVolumes

/// The phases for the data that a move does not restore.
extension FailoverSites {
  func protectDataLeftBehind(at name: SiteName) async throws {
    guard name != .home || outline?.volumes != .kept else { return }
    try await runner.runBestEffort(
      "the volumes and backups of the former site are not protected from deletion",
      remedy: "protect them yourself; see docs/guides/failover-data.md#data-that-does-not-move"
    ) {
      let objects = try await objects(at: name)
      // If the target is already serving, the newest backups come from the target instead of the former site.
      let backups =
        outline?.volumes == .kept
        ? [] : objects.backupsToRetain(for: target.target, restored: selectedCoverage?.backup?.name)
      guard let phase = objects.protectionPhase(extending: backups, retainsVolumes: name != .home)
      else { return }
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
    guard let coverage, coverage.hasUnapprovedDataLoss(comparedTo: outline.coverage) else { return }
    let absent = coverage.claimsMissingAtPrimarySite(comparedTo: outline.coverage)
    if !absent.isEmpty {
      ui.report([
        Diagnostic(
          "the data of \(absent.joined(separator: ", ")) does not return to the primary site",
          reason: "the primary site has no bound claim of that name",
          remedy: "restore it yourself from the backup or a disk snapshot", severity: .warning)
      ])
    }
    if let point = outline.recoveryPoint(coverage) { ui.show(.dataLoss(point)) }
    if !home.settings.autoApprove {
      do {
        try await ui.awaitApproval(
          of: "Continue the move to \(name) with this data?", typing: target.name.rawValue)
      } catch is Failure {
        throw Diagnostic(
          "not approved; no volume was replaced, and traffic was not switched",
          remedy: restoresVolumes ? "to select another backup, add --backup NAME" : nil)
      }
    }
    isDataLossApproved = true
  }
}
