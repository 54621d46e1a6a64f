@testable import ResourceTestSupport
import Testing

@Suite("OS update scenarios")
struct OSUpdateScenarioTests {
  @Test(
    "each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixOSUpdateTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }
}
