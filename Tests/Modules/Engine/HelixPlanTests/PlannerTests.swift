import HelixModel
import HelixPlan
import Testing

@Suite("the planner")
struct PlannerTests {
  @Test("each task depends on the previous task on the same host")
  func tasksRunInOrder() throws {
    let result = try plan([[[.new("a/file:1"), .new("b/file:1")], [.new("a/file:2")]]])
    #expect(
      dependencyLines(result) == [
        "a/file:1#make", "b/file:1#make", "a/file:2#make < a/file:1#make",
      ])
  }

  @Test("keeps two tasks in order if the task between them is unchanged")
  func unchangedIsTransparent() throws {
    let result = try plan([[[.new("a/file:1")], [.unchanged("a/file:2")], [.new("a/file:3")]]])
    #expect(dependencyLines(result) == ["a/file:1#make", "a/file:3#make < a/file:1#make"])
  }

  @Test("a play starts after the previous play has finished, successfully or not")
  func playsAreBarriers() throws {
    let result = try plan([[[.new("a/file:1")]], [[.new("b/file:1")]]])
    #expect(
      dependencyLines(result) == [
        "a/file:1#make", "cluster/play:2#begin < (a/file:1#make)",
        "b/file:1#make < (cluster/play:2#begin)",
      ])
  }

  @Test("a play without changes adds no barrier step to the plan")
  func emptyPlayHasNoBarrier() throws {
    let result = try plan([[[.new("a/file:1")]], [[.unchanged("a/file:2")]]])
    #expect(dependencyLines(result) == ["a/file:1#make"])
  }

  @Test("defers only an unreachable host's tasks and their dependents")
  func unreachableHostDefers() throws {
    let result = try plan(
      [[[.new("a/file:1"), .new("b/file:1", after: ["a/file:1"]), .new("c/file:1")]]],
      unreachable: ["a": Diagnostic("a is not reachable", at: .host("a", address: nil))])
    #expect(dependencyLines(result) == ["c/file:1#make"])
    #expect(result.deferred.map(\.address.description) == ["a/file:1", "b/file:1"])
    #expect(result.refusals.isEmpty)
    guard case .deferred(let why) = result.deferred[1].status else { return }
    #expect(why.reason == "it depends on a/file:1: a is not reachable")
  }

  @Test("defers the dependents of a refused change and reports the refusal once")
  func refusalsBlock() throws {
    let refusing = StubResource(address: StubResource.address("a/k3s")) { _ in
      .refused(Diagnostic("two clusters"))
    }
    let result = try plan([
      [[refusing], [.new("a/file:1")], [.unchanged("a/file:2")], [.new("a/file:3")]]
    ])
    #expect(result.graph.steps.isEmpty)
    #expect(result.refusals.map(\.summary) == ["two clusters"])
    #expect(result.deferred.count == 2)
  }

  @Test("refuses a change if a fact cannot be parsed, and names the host")
  func unreadableFactRefuses() throws {
    let fact = Fact<Int>(
      "count", command: "echo",
      parse: { answer throws(Diagnostic) in throw Diagnostic("no number in \(answer.output)") },
      summary: { String($0) })
    let resource = StubResource(
      address: StubResource.address("a/count"), requiredFacts: [FactQuery(fact, on: "a")]
    ) {
      facts throws(Diagnostic) in
      .unchanged(reason: "\(try facts.read(fact, on: "a"))")
    }
    let desired = DesiredState(stages: [Stage(title: "", items: [.init(resources: [resource])])])
    let observation = Observation(hosts: [
      "a": .answered([FactID("count"): FactAnswer(status: 0, output: "x")])
    ])
    let result = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprinter())
    #expect(result.refusals.map(\.summary) == ["no number in x"])
    #expect(result.refusals.first?.place == .host("a", address: nil))
  }

  @Test("every change that uses a cached value records the facts that the value depends on")
  func usedFactsAreRecorded() throws {
    struct View: Sendable {}
    let fact = Fact<String>(
      "word", command: "echo", parse: { answer throws(Diagnostic) in answer.output },
      summary: { $0 })
    let viewReader: @Sendable (String) -> StubResource = { name in
      StubResource(address: StubResource.address(name)) { facts throws(Diagnostic) in
        _ = try facts.sharedView(View.self) { inner throws(Diagnostic) in
          _ = try inner.read(fact, on: "b")
          return View()
        }
        return .unchanged(reason: "")
      }
    }
    let desired = DesiredState(stages: [
      Stage(title: "", items: [.init(resources: [viewReader("a/x"), viewReader("a/y")])])
    ])
    let observation = Observation(hosts: [
      "a": .answered([:]),
      "b": .answered([FactID("word"): FactAnswer(status: 0, output: "hello")]),
    ])
    let result = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprinter())
    let expected = [UsedFact(host: "b", fact: FactID("word"), summary: "hello")]
    #expect(result.changes.map(\.usedFacts) == [expected, expected])
  }

  @Test("reports a duplicate resource by address")
  func duplicatesAreErrors() {
    #expect {
      try plan([[[.new("a/file:1")], [.new("a/file:1")]]])
    } throws: { error in
      (error as? Diagnostics)?.all.map(\.summary) == ["a/file:1 is declared twice"]
    }
  }

  @Test("reports an undeclared dependency with the addresses of both resources")
  func unknownDependenciesAreErrors() {
    #expect {
      try plan([[[.new("a/file:1", after: ["a/file:2"])]]])
    } throws: { error in
      (error as? Diagnostics)?.all.map(\.summary) == [
        "a/file:1 depends on a/file:2, which is not declared before it"
      ]
    }
  }
}
