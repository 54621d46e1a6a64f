@testable import ResourceTestSupport
import Testing

@Suite("cluster operation scenarios")
struct OperationScenarioTests {
  @Test("each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixK3sOpsTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }
}
