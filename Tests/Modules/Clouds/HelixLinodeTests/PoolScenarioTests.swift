@testable import ResourceTestSupport
import Testing

@Suite("Linode pool scenarios")
struct PoolScenarioTests {
  @Test("each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixLinodeTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }
}
