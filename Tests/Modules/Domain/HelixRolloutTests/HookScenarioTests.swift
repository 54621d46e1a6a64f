@testable import ResourceTestSupport
import Testing

@Suite("rollout hook scenarios")
struct HookScenarioTests {
  @Test("each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixRolloutTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }
}
