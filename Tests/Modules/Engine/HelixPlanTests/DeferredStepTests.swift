import HelixModel
import HelixPlan
import Testing

@Suite("steps that wait for a deferred change")
struct DeferredStepTests {
  @Test("defers a change whose step depends on a deferred step")
  func defersDependentChange() throws {
    let first = StubResource.address("a/first")
    let second = StubResource.address("b/second")
    var step = StubResource.step(second)
    step.after = [StepID(first, "make")]
    let result = try plan([
      [
        [
          StubResource(address: first) { _ in .deferred(Diagnostic("the disk is full")) },
          StubResource(address: second) { [step] _ in
            .change(ResourceChange(.update, reason: "", steps: [step]))
          },
        ]
      ]
    ])
    #expect(result.deferred.map(\.address) == [first, second])
  }
}
