import HelixModel
import Testing

@testable import HelixStatus

@Suite("what holds up the rest")
struct ComponentCausesTests {
  /// Kind, name, generations, suspend, Ready, Stalled, reason, dependsOn, source, revision, inventory, and the
  /// generation that Ready is about; a HelmChart is one of k3s.
  private func row(
    _ kind: String, _ name: String, ready: String, stalled: String = "", reason: String = "",
    needs: String = "", source: String = "", revision: String = "", has: String = "",
    suspend: String = "", seen: String = "3"
  ) -> [Substring] {
    let source = source.isEmpty ? ["", "", ""] : ["GitRepository", "", source]
    let version = kind == "HelmChart" ? "helm.cattle.io/v1" : "toolkit.fluxcd.io/v1"
    return
      (["component", kind, "apps", name, "3", seen, suspend, ready, stalled, reason, needs] + source
      + [revision, has, "3", version, "", "", "it says \(name)"]).map { $0[...] }
  }

  @Test("only causes are told, with what waits for them, the worst first")
  func causes() throws {
    let report = try #require(
      ComponentCauses(
        ComponentState.read([
          row("GitRepository", "home", ready: "True", revision: "main@2"),
          row(
            "Kustomization", "apps", ready: "False", reason: "HealthCheckFailed", source: "home",
            revision: "main@1",
            has: "apps_nginx_helm.toolkit.fluxcd.io_HelmRelease apps_web__ConfigMap"),
          row("HelmRelease", "nginx", ready: "False", stalled: "True", reason: "RetriesExceeded"),
          row("HelmRelease", "loki", ready: "Unknown", reason: "Progressing"),
          row(
            "HelmRelease", "shop", ready: "False", reason: "DependencyNotReady", needs: "/nginx "),
          row("HelmRelease", "idle", ready: "True", suspend: "true"),
          row("HelmRelease", "old", ready: "True", seen: "2"),
          // It has never been ready, and what it once applied is no reason for that.
          row(
            "Kustomization", "broken", ready: "False", reason: "BuildFailed", source: "home",
            has: "apps_idle_helm.toolkit.fluxcd.io_HelmRelease", seen: "-1"),
        ])
      ).report)
    #expect(report.total == 8 && report.ready == 1)
    #expect(
      report.causes.map { "\($0.name) \($0.state.rawValue) \($0.holdsUp)" } == [
        "nginx failed 2", "broken failed 0", "loki working 0", "old working 0", "idle suspended 0",
      ])
  }

  @Test("a chart has failed only when its Job has, however often the installer restarts")
  func charts() throws {
    let rows = [
      row("HelmChart", "good", ready: "", seen: ""), row("HelmChart", "bad", ready: "", seen: ""),
      row("HelmChart", "new", ready: "", seen: ""), row("HelmChart", "lost", ready: "", seen: ""),
      ["installer", "apps", "helm-install-lost", "", "True"],
      ["installer", "apps", "helm-install-good", "True", ""],
      ["installer", "apps", "helm-install-bad", "", ""],
      ["restarts", "apps", "helm-install-bad", "4"],
    ]
    let report = try #require(ComponentCauses(ComponentState.read(rows)).report)
    #expect(
      report.causes.map { "\($0.name) \($0.state.rawValue)" } == [
        "lost failed", "bad working", "new working",
      ])
    #expect(report.causes[1].message == "its installer was restarted 4 times")
  }
}
