import FoundationEssentials
import HelixApp
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import HelixSystem

/// The pod states, events and restore errors of a drill, which its clean-up would destroy.
enum DrillReport {
  static func fact(through api: KubernetesAPI, veleroNamespace: String?) -> Fact<String> {
    let namespace: String = veleroNamespace ?? ""
    return Fact<String>(
      "failover-drill-report",
      command: .drillReportFact(velero: namespace, kubectl: api.kubectl),
      parse: { (answer) throws(Diagnostic) in
        if let failure = answer.failure { throw failure }
        return answer.output
      }, summary: { _ in "read" })
  }
}

extension FailoverSites {
  /// Runs the phases of a drill, and saves the report whether or not they succeed.
  func savingDrillReport(of name: SiteName, _ phases: () async throws -> Void) async throws {
    do {
      try await phases()
    } catch {
      guard let failure = Failure(classifying: error) else { throw error }
      // Report the cause now, because an error of the clean-up would replace it.
      ui.report(failure.diagnostics)
      guard let path = await saveDrillReport(of: name), failure.status != .interrupted else {
        throw Failure(failure.status)
      }
      throw Failure(
        failure.status,
        Diagnostic(
          "the drill at \(name) did not pass", reason: "see the error before the clean-up",
          remedy: "read the pod states, events and restore errors:"
            + " \(.shell("cat \(shellQuoted(path))"))"))
    }
    _ = await saveDrillReport(of: name)
  }

  /// Returns the path of the saved report; a failure is only a warning, because the clean-up must run.
  private func saveDrillReport(of name: SiteName) async -> String? {
    do {
      let api = try await objects(at: name).api
      let fact = DrillReport.fact(
        through: api, veleroNamespace: target.target.restore?.veleroSchedule?.namespace)
      let text = try await home.platform(of: name).hosts().read(fact, on: api.host)
      // A prompt for a key would delay the clean-up.
      let store = SecretsContext(home.inventory, isInteractive: false).store(
        directory: home.settings.secretsDirectory)
      let redacted = KnownSecrets(home.inventory, in: store).redactor.redacted(text)
      let content: String = plainLines(redacted).map { "\($0)\n" }.joined()
      let directory = "\(StateDirectory.path)/drills"
      let path = "\(directory)/\(name)-\(Int(Date().timeIntervalSince1970)).txt"
      try LocalFile.createDirectory(directory)
      try LocalFile.replace(path, with: content.utf8)
      ui.note("\nSaved the pod states, events and restore errors in \(path)\n")
      return path
    } catch {
      ui.report([
        Diagnostic(
          "the pod states and events of the drill were not saved",
          reason: Failure(classifying: error)?.diagnostics.first?.summary ?? "\(error)",
          severity: .warning)
      ])
      return nil
    }
  }
}
