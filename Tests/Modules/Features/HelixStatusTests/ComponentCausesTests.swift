import HelixModel
import Testing

@testable import HelixStatus

@Suite("root causes of unready components")
struct ComponentCausesTests {
  /// Returns a component row; the kind `HelmChart` refers to the k3s resource, not Flux's.
  ///
  /// The columns are kind, name, generations, suspend, Ready, Stalled, reason, dependsOn, source, revision, inventory,
  /// and the observed generation of the Ready condition.
  private func componentRow(
    _ kind: String, _ name: String, ready: String, stalled: String = "", reason: String = "",
    dependsOn: String = "", source: String = "", revision: String = "", inventory: String = "",
    suspend: String = "", observedGeneration: String = "3", conditionGeneration: String = "3"
  ) -> [Substring] {
    let source = source.isEmpty ? ["", "", ""] : ["GitRepository", "", source]
    let version = kind == "HelmChart" ? "helm.cattle.io/v1" : "toolkit.fluxcd.io/v1"
    return
      ([
        "component", kind, "apps", name, "3", observedGeneration, suspend, ready, stalled, reason,
        dependsOn,
      ] + source
      + [revision, inventory, conditionGeneration, version, "", "", "it says \(name)"]).map {
        $0[...]
      }
  }

  @Test("reports only root causes, most severe first, with the number of blocked components")
  func causes() throws {
    let report = try #require(
      ComponentCauses(
        ComponentState.read([
          componentRow("GitRepository", "home", ready: "True", revision: "main@2"),
          componentRow(
            "Kustomization", "apps", ready: "False", reason: "HealthCheckFailed", source: "home",
            revision: "main@1",
            inventory: "apps_nginx_helm.toolkit.fluxcd.io_HelmRelease apps_web__ConfigMap"),
          componentRow(
            "HelmRelease", "nginx", ready: "False", stalled: "True", reason: "RetriesExceeded"),
          componentRow("HelmRelease", "loki", ready: "Unknown", reason: "Progressing"),
          componentRow(
            "HelmRelease", "shop", ready: "False", reason: "DependencyNotReady",
            dependsOn: "/nginx "),
          componentRow("HelmRelease", "idle", ready: "True", suspend: "true"),
          componentRow("HelmRelease", "old", ready: "True", observedGeneration: "2"),
          // This Kustomization has never been ready, so the objects in its inventory are not the cause.
          componentRow(
            "Kustomization", "broken", ready: "False", reason: "BuildFailed", source: "home",
            inventory: "apps_idle_helm.toolkit.fluxcd.io_HelmRelease", observedGeneration: "-1"),
        ])
      ).report)
    #expect(report.total == 8 && report.ready == 1)
    #expect(
      report.causes.map { "\($0.name) \($0.state.rawValue) \($0.holdsUp)" } == [
        "nginx failed 2", "broken failed 0", "loki working 0", "old working 0", "idle suspended 0",
      ])
  }

  private func rootCauses(_ rows: [Substring]...) -> [String] {
    (ComponentCauses(ComponentState.read(rows)).report?.causes ?? []).map {
      "\($0.name) \($0.state.rawValue) \($0.holdsUp)"
    }
  }

  private func waiting(_ name: String, for other: String) -> [Substring] {
    componentRow(
      "Kustomization", name, ready: "False", reason: "DependencyNotReady", dependsOn: "/\(other) ")
  }

  @Test("reports a component whose dependency does not exist")
  func missingDependency() {
    let causes = rootCauses(waiting("db", for: "renamed"), waiting("web", for: "db"))
    #expect(causes == ["db working 1"])
  }

  @Test("reports the members of a dependency cycle")
  func cycle() {
    let causes = rootCauses(waiting("a", for: "b"), waiting("b", for: "a"), waiting("c", for: "a"))
    #expect(causes == ["a working 2", "b working 2"])
  }

  @Test("a suspended dependency hides only the components that wait for it")
  func suspendedDependency() {
    let causes = rootCauses(
      componentRow("GitRepository", "git", ready: "True", suspend: "true"),
      componentRow("Kustomization", "apps", ready: "False", reason: "BuildFailed", source: "git"),
      componentRow("Kustomization", "db", ready: "True", suspend: "true", observedGeneration: "2"),
      waiting("web", for: "db"))
    #expect(causes == ["apps failed 0", "db suspended 1", "git suspended 0"])
  }

  @Test("reports a HelmChart as failed when its install Job fails, not when the Job's pod restarts")
  func charts() throws {
    let rows = [
      componentRow("HelmChart", "good", ready: "", observedGeneration: ""),
      componentRow("HelmChart", "bad", ready: "", observedGeneration: ""),
      componentRow("HelmChart", "new", ready: "", observedGeneration: ""),
      componentRow("HelmChart", "lost", ready: "", observedGeneration: ""),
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

  @Test("a FluxInstance is ready only if its condition describes the current generation")
  func fluxInstance() {
    let row = { (name: String, generation: String) in
      componentRow(
        "FluxInstance", name, ready: "True", observedGeneration: "", conditionGeneration: generation
      )
    }
    #expect(rootCauses(row("current", "3"), row("changed", "2")) == ["changed working 0"])
  }
}
