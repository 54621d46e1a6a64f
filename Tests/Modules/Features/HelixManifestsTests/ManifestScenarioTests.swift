@testable import ResourceTestSupport
import Testing

@Suite("manifest and Secret scenarios")
struct ManifestScenarioTests {
  @Test(
    "each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixManifestsTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }
}
