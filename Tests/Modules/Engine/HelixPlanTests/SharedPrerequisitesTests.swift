import HelixModel
import HelixPlan
import Testing

@Suite("steps with many prerequisites")
struct SharedPrerequisitesTests {
  private func workload(_ name: String, after: [String]) -> StubResource {
    let address = StubResource.address("cluster/object:\(name)")
    return StubResource(address: address, after: after.map(StubResource.address)) { _ in
      var change = ResourceChange(.create, reason: "missing", steps: [StubResource.step(address)])
      change.batchableWork[change.steps[0].id] = BatchableWork(checks: [])
      return .change(change)
    }
  }

  @Test("wait for exactly their prerequisites, through one step for each distinct long list")
  func sharesLongLists() throws {
    let maps = (0..<60).map { "cluster/object:map-\($0)" }
    let lists = [maps[..<30], maps[30...], maps[..<20]].map { Array($0) }
    let workloads = (0..<90).map { workload("web-\($0)", after: lists[$0 % 3]) }
    let result = try plan([[maps.map { StubResource.new($0) } + workloads]])
    let steps = result.stepsByID
    for (number, workload) in workloads.enumerated() {
      let step = try #require(steps[StepID(workload.address, "make")])
      #expect(steps.prerequisites(of: step).map(\.address.description) == lists[number % 3])
      #expect(step.after.count == (number % 3 == 2 ? 20 : 1))
    }
    #expect(steps.keys.count(where: \.isSharedPrerequisite) == 2)
  }
}
