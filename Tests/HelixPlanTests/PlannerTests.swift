import HelixModel
import HelixPlan
import Testing

@Suite("the planner puts changes in order")
struct PlannerTests {
  @Test("on one host each line waits for the line before it")
  func linesWait() throws {
    let made = try plan([[[.new("a/file:1"), .new("b/file:1")], [.new("a/file:2")]]])
    #expect(
      waits(made) == ["a/file:1#make", "b/file:1#make", "a/file:2#make < a/file:1#make"])
  }

  @Test("a line without changes passes on its dependencies")
  func unchangedIsTransparent() throws {
    let made = try plan([[[.new("a/file:1")], [.fine("a/file:2")], [.new("a/file:3")]]])
    #expect(waits(made) == ["a/file:1#make", "a/file:3#make < a/file:1#make"])
  }

  @Test("a play begins when the play before it has ended, successfully or not")
  func playsAreBarriers() throws {
    let made = try plan([[[.new("a/file:1")]], [[.new("b/file:1")]]])
    #expect(
      waits(made) == [
        "a/file:1#make", "cluster/play:2#begin < (a/file:1#make)",
        "b/file:1#make < (cluster/play:2#begin)",
      ])
  }

  @Test("a play without changes adds no barrier to the plan")
  func emptyPlaysVanish() throws {
    let made = try plan([[[.new("a/file:1")]], [[.fine("a/file:2")]]])
    #expect(waits(made) == ["a/file:1#make"])
  }

  @Test("an unreachable host defers only its own lines and their dependents")
  func silenceHoldsBack() throws {
    let made = try plan(
      [[[.new("a/file:1"), .new("b/file:1", after: ["a/file:1"]), .new("c/file:1")]]],
      silent: ["a": Diagnostic("a is not reachable", at: .host("a", address: nil))])
    #expect(waits(made) == ["c/file:1#make"])
    #expect(made.deferred.map(\.address.description) == ["a/file:1", "b/file:1"])
    #expect(made.refusals.isEmpty)
    guard case .deferred(let why) = made.deferred[1].status else { return }
    #expect(why.reason == "it depends on a/file:1: a is not reachable")
  }

  @Test("dependents of a refused change are not in the graph, and the refusal is reported once")
  func refusalsBlock() throws {
    let refusing = StubResource(address: StubResource.address("a/k3s")) { _ in
      .refused(Diagnostic("two clusters"))
    }
    let made = try plan([[[refusing], [.new("a/file:1")], [.fine("a/file:2")], [.new("a/file:3")]]])
    #expect(made.graph.steps.isEmpty)
    #expect(made.refusals.map(\.summary) == ["two clusters"])
    #expect(made.deferred.count == 2)
  }

  @Test("an invalid fact refuses the change and names the host")
  func unreadableFactRefuses() throws {
    let fact = Fact<Int>(
      "count", command: "echo",
      parse: { answer throws(Diagnostic) in throw Diagnostic("no number in \(answer.output)") },
      summary: { String($0) })
    let asking = StubResource(
      address: StubResource.address("a/count"), requiredFacts: [FactQuery(fact, on: "a")]
    ) {
      facts throws(Diagnostic) in
      .unchanged(reason: "\(try facts.read(fact, on: "a"))")
    }
    let desired = DesiredState(stages: [Stage(title: "", items: [.init(resources: [asking])])])
    let observation = Observation(hosts: [
      "a": .answered([FactID("count"): FactAnswer(status: 0, output: "x")])
    ])
    let made = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprinter())
    #expect(made.refusals.map(\.summary) == ["no number in x"])
    #expect(made.refusals.first?.place == .host("a", address: nil))
  }

  @Test("a change records every fact it relied on, including shared views")
  func reliancesAreRecorded() throws {
    struct View: Sendable {}
    let fact = Fact<String>(
      "word", command: "echo", parse: { answer throws(Diagnostic) in answer.output },
      summary: { $0 })
    let looking: @Sendable (String) -> StubResource = { name in
      StubResource(address: StubResource.address(name)) { facts throws(Diagnostic) in
        _ = try facts.shared(View.self) { inner throws(Diagnostic) in
          _ = try inner.read(fact, on: "b")
          return View()
        }
        return .unchanged(reason: "")
      }
    }
    let desired = DesiredState(stages: [
      Stage(title: "", items: [.init(resources: [looking("a/x"), looking("a/y")])])
    ])
    let observation = Observation(hosts: [
      "a": .answered([:]),
      "b": .answered([FactID("word"): FactAnswer(status: 0, output: "hello")]),
    ])
    let made = try Planner.plan(
      desired, observation: observation, fingerprints: PlainFingerprinter())
    let expected = [UsedFact(host: "b", fact: FactID("word"), summary: "hello")]
    #expect(made.changes.map(\.relied) == [expected, expected])
  }

  @Test("a resource that is declared twice is an error that names it")
  func doublesAreErrors() {
    #expect {
      try plan([[[.new("a/file:1")], [.new("a/file:1")]]])
    } throws: { error in
      (error as? Diagnostics)?.all.map(\.summary) == ["a/file:1 is declared twice"]
    }
  }

  @Test("a dependency that is not declared before is an error that names both")
  func unknownWaitsAreErrors() {
    #expect {
      try plan([[[.new("a/file:1", after: ["a/file:2"])]]])
    } throws: { error in
      (error as? Diagnostics)?.all.map(\.summary) == [
        "a/file:1 depends on a/file:2, which is not declared before it"
      ]
    }
  }
}
