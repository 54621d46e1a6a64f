package import HelixCluster
import HelixK3s
package import HelixModel
import HelixPackages
package import HelixPlan
import HelixRollout
import HelixSpec

/// Updates the packages of a node and reboots it into the newest installed kernel.
///
/// The node is drained first and uncordoned afterwards. A server is updated only if etcd keeps quorum without it.
package struct OSUpdate: K3sResource, NodeMaintenance {
  package static let kind = "os-update"
  package let node: K3sNode
  let spec: OSUpdateSpec

  static let purpose = "update"

  package var dependencies: [Dependency] {
    Dependency.on([node.address(PackageLists.kind)]) + maintenanceDependencies
  }

  package var ownFacts: [FactQuery] {
    [FactQuery(PendingPackages.fact, on: node.host)] + node.trackedFileQueries + maintenanceQueries
  }

  package func compareUncached(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let packages = try facts.read(PendingPackages.fact, on: node.host) else {
      return .refused(aptMissingError)
    }
    if let aptError = packages.aptError { return .refused(aptFailureDiagnostic(aptError)) }
    // Defer if the package lists are not current and show nothing to do, because they may be missing updates.
    guard packages.listStatus == .current || packages.requiredActions(spec) != nil else {
      return .deferred(refreshDeferral(packages.listStatus))
    }
    return try node.compareInCluster(&facts, waitsForUpgrade: false) {
      (facts, context) throws(Diagnostic) in
      guard let actions = packages.requiredActions(self.spec) else {
        return self.upToDateOutcome(context, packages)
      }
      var work = self.work(actions, packages)
      // If this run also changes the k3s service, the current state does not predict the start after the reboot.
      if actions.reboots, facts.changing(ClusterState.service(self.node.host)) == nil {
        let isEnabled = context.state.unit(self.node.role).isEnabled
        if !isEnabled, let diagnostic = self.unsafeStartDeferral(context.state) {
          return .deferred(diagnostic)
        }
        work.warnings += try self.untestedFileWarnings(context.state, &facts)
      }
      return try self.outcome(of: work, context, &facts)
    }
  }

  /// Warns about the files that the reboot activates; most edits are valid, so they must not block unattended updates.
  private func untestedFileWarnings(_ state: K3sHostState, _ facts: inout FactReader)
    throws(Diagnostic) -> [Diagnostic]
  {
    let files = try node.trackedFileChanges(&facts)
    var untested =
      unsafeStartDeferral(state) ?? (files.paths.isEmpty ? nil : untestedFilesDeferral(files.paths))
    untested?.severity = .warning
    return changedFileWarnings(state) + [untested, files.warning].compactMap(\.self)
  }

  /// Reports an up-to-date node as unchanged, or uncordons it if an interrupted run left it cordoned.
  private func upToDateOutcome(
    _ context: NodeContext, _ packages: PendingPackages
  ) -> ComparisonOutcome {
    let summary =
      packages.needsReboot
      ? "up to date; a reboot is required, but reboots are disabled" : "up to date"
    return pendingUncordon(context).map { .change($0) } ?? .unchanged(reason: summary)
  }
}

// MARK: - The change

extension OSUpdate {
  private func work(_ actions: PendingPackages.Actions, _ packages: PendingPackages)
    -> MaintenanceWork
  {
    MaintenanceWork(
      reason: changeReason(packages), fields: fieldChanges(packages),
      disruption: actions.reboots ? "reboots \(node.host)" : nil,
      warnings: packages.listStatus == .unverified ? [unverifiedListsWarning] : [],
      preparation: [waitForLocks], update: actions.updates ? updateScript : nil,
      reboots: actions.reboots)
  }

  private func fieldChanges(_ packages: PendingPackages) -> [FieldChange] {
    packages.updates.map { FieldChange($0.name, before: $0.installedVersion, after: $0.newVersion) }
      + packages.removals.map { FieldChange($0, before: "installed") }
      + (packages.newerKernel.map { [FieldChange("kernel", after: $0)] } ?? [])
  }

  private func changeReason(_ packages: PendingPackages) -> String {
    var reasons: [String] = []
    let count = packages.updates.count + packages.removals.count
    if packages.wasInterrupted { reasons.append("an earlier update was interrupted") }
    if count > 0 { reasons.append("\(count) package\(count == 1 ? "" : "s") to update") }
    if packages.rebootIsRequired { reasons.append("the system requires a reboot") }
    if packages.newerKernel != nil { reasons.append("a newer kernel is installed but not running") }
    return reasons.joined(separator: "; ")
  }

  /// The step that waits for other processes, such as unattended-upgrades, to release the apt locks.
  ///
  /// It runs before the drain, so that the node stays in service while waiting.
  private var waitForLocks: Step {
    let title = "wait until no other process uses apt on \(node.host)"
    return step(
      "locks", title, on: node.host,
      [.run(titled: title, renderScript("\(ScriptLibrary.packageChange)\nhelix_apt_wait"))],
      timeout: 120 + PackageManager.lockTimeout)
  }

  private var updateScript: BackgroundScript {
    BackgroundScript(
      "update packages on \(node.host)",
      script: renderScript("\(ScriptLibrary.packageChange)\nhelix_apt_upgrade"),
      timeout: 3600 + PackageManager.lockTimeout, keepsResult: true)
  }
}

// MARK: - Diagnostics

extension OSUpdate {
  private var place: Diagnostic.Place { .host(node.host, address: node.member.address) }

  private var aptMissingError: Diagnostic {
    Diagnostic(
      "apt is not installed on \(node.host)",
      reason: "\(RolloutUpdateRole.role.name) supports only Debian, Ubuntu and Raspberry Pi OS",
      remedy: "limit the play to hosts that have apt", at: place)
  }

  private func aptFailureDiagnostic(_ aptError: String) -> Diagnostic {
    Diagnostic(
      "apt cannot resolve the package updates on \(node.host)", reason: aptError,
      remedy: "repair the packages: \(.asRoot("apt-get -f install -y", on: node.host))",
      at: place)
  }

  /// The warning for unverified package lists, which omits the host name so that a plan shows it only once.
  private var unverifiedListsWarning: Diagnostic {
    Diagnostic(
      "the update may install more packages than the plan shows",
      reason: "the plan uses package lists that may be incomplete, and apply refreshes them first",
      at: node.location, severity: .warning)
  }

  private func refreshDeferral(_ lists: PendingPackages.ListStatus) -> Diagnostic {
    Diagnostic(
      "the pending updates on \(node.host) are not known yet",
      reason: lists == .stale
        ? "its package lists are missing or older than a day; this plan refreshes them"
        : "its package lists may be only partly refreshed; this plan refreshes them",
      remedy: "apply this plan, then run \(.apply)", at: place)
  }
}
