import HelixCluster
import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
import HelixUpgradeController
import HelixYAML

/// Compares the sections of cluster.yaml with the roles that the playbooks include.
extension Project {
  /// Returns a warning for each cluster.yaml section that has no effect because no playbook includes its role.
  func unappliedSectionWarnings(_ reader: some SourceReader) throws(Diagnostics) -> [Diagnostic] {
    var warnings: [Diagnostic] = []
    let (manifests, age) = (ManifestsRole.role.name, SOPSAgeRole.role.name)
    let remedy: Remedy = "add it to the roles of a play, after \(RoleSpec.k3s.name)"
    if let section = inventory.cluster?.manifests, try isMissing(role: manifests, reader) {
      warnings.append(
        Diagnostic(
          "the manifests in cluster.yaml will not be applied",
          reason: "no playbook includes the role \(manifests)", remedy: remedy,
          at: section.location, severity: .warning))
    }
    if let section = inventory.cluster?.secrets?.bootstrap, try isMissing(role: age, reader) {
      warnings.append(
        Diagnostic(
          "apply will not create the Secrets of secrets.bootstrap",
          reason: "no playbook includes the role \(age)", remedy: remedy,
          at: section.name.location, severity: .warning))
    }
    return warnings
  }

  /// Returns whether `role` is missing from the run's playbooks and from all playbooks in the same directories.
  ///
  /// Returns false if the run does not install k3s.
  private func isMissing(role: String, _ reader: some SourceReader) throws(Diagnostics) -> Bool {
    let roles = plays.flatMap(\.roles)
    guard request.tags.isEmpty, request.skipTags.isEmpty, roles.contains(RoleSpec.k3s.name),
      !roles.contains(role), !request.playbooks.allSatisfy(catalogue.hasRole)
    else { return false }
    return try !Self.isIncluded(role, nextTo: request.playbooks, reader)
  }

  /// Selects the controller for an `upgrade` section without a strategy, if a playbook includes its role.
  static func inferUpgradeStrategy(
    in inventory: inout Inventory, _ plays: [PlayCall], _ request: PlanRequest
  )
    throws(Diagnostics)
  {
    guard inventory.cluster?.upgrade?.namesStrategy == false else { return }
    let role: String = RoleSpec.systemUpgrade.name
    // Use a separate reader, so that unrelated playbooks are not recorded as sources of a saved plan.
    let isInDirectory: Bool = try isIncluded(role, nextTo: request.playbooks, DiskSourceReader())
    guard isInDirectory || plays.contains(where: { $0.roles.contains(role) }) else { return }
    inventory.cluster?.upgrade?.strategy = .controller
  }

  /// Throws if the plan would install the controller or upgrade through it, although cluster.yaml names no strategy.
  func requireUpgradeStrategy(for plan: Plan) throws(Diagnostics) {
    guard let error = inventory.cluster?.upgrade?.missingStrategyError else { return }
    let usesController: Bool = plan.changes.contains {
      $0.action != .none
        && ($0.address.kind == K3sResourceType.upgradePlan || $0.bundle == SystemUpgradeRole.bundle)
    }
    if usesController || plan.refusals.contains(error) { throw Diagnostics(error) }
  }

  /// Returns whether any playbook in the directories of `playbooks` includes a role.
  private static func isIncluded(
    _ role: String, nextTo playbooks: [String], _ reader: some SourceReader
  )
    throws(Diagnostics) -> Bool
  {
    do throws(Diagnostic) {
      for parent in Set(playbooks.map { $0.parentPath }) {
        let directory = parent.isEmpty ? "." : parent
        for name in try reader.names(in: directory) ?? [] {
          guard name.hasSuffix(".yaml") || name.hasSuffix(".yml") else { continue }
          if Self.roles(inPlaybook: "\(directory)/\(name)", reader).contains(role) { return true }
        }
      }
    } catch { throw Diagnostics(error) }
    return false
  }

  /// Returns the roles that a file's plays list; none if the file is not a playbook.
  private static func roles(inPlaybook path: String, _ reader: some SourceReader) -> [String] {
    guard let text = try? reader.text(of: path),
      let plays = try? YAMLReader.readOne(text, file: path)?.list
    else { return [] }
    let entries: [YAMLNode] = plays.flatMap { $0.mapping?["roles"]?.list ?? [] }
    return entries.compactMap { (entry: YAMLNode) -> String? in
      (entry.mapping?["role"] ?? entry.mapping?["name"] ?? entry).text
    }
  }
}
