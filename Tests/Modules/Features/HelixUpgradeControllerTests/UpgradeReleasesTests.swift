import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("releases that the controller is to install")
struct UpgradeReleasesTests {
  /// Returns the releases that a plan looks up, and its warnings if the source lacks those in `missing`.
  private func plan(_ settings: String, missing: Set<String>) throws -> (
    releases: Set<String>, warnings: [String]
  ) {
    let fixture = UpgradeCase(
      name: "releases",
      text: "node master-1 v1.29.1+k3s2 server\nnode worker-1 v1.29.1+k3s2\n\(settings)")
    let desired = try fixture.desired()
    var observation = try fixture.observation()
    let optional = desired.optionalArtifacts(observation, fingerprints: PlainFingerprints())
    var artifacts: Set<ArtifactReference> = []
    for case .forWarning(let artifact) in optional { artifacts.insert(artifact) }
    observation.missingArtifacts = artifacts.filter { missing.contains($0.release) }
    let plan = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprints())
    #expect(plan.refusals.isEmpty, "\(plan.refusals)")
    return (
      Set(artifacts.map(\.release)),
      plan.warnings.map(\.summary).filter { $0.hasPrefix("release ") }
    )
  }

  @Test("warns once about a missing release, even if a later run installs it")
  func missingRelease() throws {
    let ladder = "version v1.30.44+k3s1\nthrough v1.29.15+k3s1"
    let result = try plan(ladder, missing: ["v1.30.44+k3s1"])
    #expect(result.releases == ["v1.29.15+k3s1", "v1.30.44+k3s1"])
    #expect(
      result.warnings == ["release v1.30.44+k3s1 is missing from the source of release files"])
    #expect(try plan(ladder, missing: []).warnings == [])
  }

  @Test(
    "looks up nothing without a pending version",
    arguments: ["version v1.29.1+k3s2", "channel https://example.org/v1.30"])
  func nothingPending(settings: String) throws {
    #expect(try plan(settings, missing: []).releases == [])
  }
}
