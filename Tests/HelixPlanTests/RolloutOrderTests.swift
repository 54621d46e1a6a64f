import HelixModel
import HelixPlan
import TestSupport
import Testing

/// Random rows of hosts, some of which are left out, and what their steps wait for.
@Suite("turns of hosts")
struct RolloutOrderTests {
  private struct Host {
    let name: String
    let isHealthy: Bool
    var isLeftOut = false
    var isInDoubt = false
  }

  /// One change, as k3s's are: a file, and the restart that takes it up.
  private func resources(_ host: Host, _ place: Int, atOnce: Int) -> [StubResource] {
    let turn = RolloutPosition(
      group: "group", index: place, concurrency: atOnce, isHealthy: host.isHealthy)
    let service = StubResource.address("\(host.name)/service")
    func change(_ text: String, _ edit: (inout ResourceChange) -> Void) -> ComparisonOutcome {
      let address = StubResource.address(text)
      var work = ResourceChange(.update, reason: "", steps: [StubResource.step(address)])
      work.canarySteps = [StubResource.step(address, "try")]
      work.rollout = turn
      edit(&work)
      return .change(work)
    }
    let file = change("\(host.name)/file") { $0.dependencies = Dependency.on([service], .planned) }
    let restart: ComparisonOutcome =
      host.isLeftOut
      ? .deferred(Diagnostic("the disk is full"))
      : change("\(host.name)/service") {
        if host.isInDoubt {
          $0.confirmationReason = Diagnostic("it was taken back", severity: .warning)
        }
      }
    return [
      StubResource(address: StubResource.address("\(host.name)/file")) { _ in file },
      StubResource(address: service, after: [StubResource.address("\(host.name)/file")]) { _ in
        restart
      },
    ]
  }

  /// What stands around all turns.
  private var frame: StubResource {
    let address = StubResource.address("frame/all")
    var change = ResourceChange(.update, reason: "", steps: [StubResource.step(address)])
    change.hook = .around(resourceType: "service")
    return StubResource(address: address) { [change] _ in .change(change) }
  }

  private func plan(
    _ hosts: [Host], atOnce: Int, isUnattended: Bool = false, isFramed: Bool = false
  ) throws -> Plan {
    let all =
      (isFramed ? [frame] : [])
      + hosts.enumerated().flatMap { resources($1, $0, atOnce: atOnce) }
    let desired = DesiredState(stages: [Stage(title: "", items: [.init(resources: all)])])
    var observation = Observation()
    for host in hosts.map(\.name) + ["frame"] {
      observation.hosts[HostName(host)] = .answered([:])
    }
    return try Planner.plan(
      desired, observation: observation,
      fingerprints: PlainFingerprinter(), isUnattended: isUnattended)
  }

  @Test("the first healthy host is alone, and then so many go at once", arguments: 1...60)
  func rows(_ seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let atOnce = Int.random(in: 1...4, using: &random)
    let hosts = (0..<Int.random(in: 1...12, using: &random)).map { number in
      Host(
        name: "host-\(number)", isHealthy: Int.random(in: 0..<4, using: &random) > 0,
        isLeftOut: Int.random(in: 0..<5, using: &random) == 0)
    }
    let plan = try plan(hosts, atOnce: atOnce)
    let steps = Dictionary(uniqueKeysWithValues: plan.graph.steps.map { ($0.id, $0) })
    let changed = hosts.filter { !$0.isLeftOut }
    #expect(Set(steps.keys.compactMap(\.address.host)) == Set(changed.map { HostName($0.name) }))
    func ends(_ host: Host, before other: Host) -> Bool {
      let own = steps.values.filter { $0.id.address.host?.rawValue == host.name }
      let later = steps.values.filter { $0.id.address.host?.rawValue == other.name }
      return later.allSatisfy { step in own.allSatisfy { waits(step, for: $0.id, steps) } }
    }
    let trial = changed.firstIndex { $0.isHealthy }
    for (place, host) in changed.enumerated() {
      if let trial, place > trial { #expect(ends(changed[trial], before: host)) }
      for earlier in changed[..<max(0, place - atOnce + 1)] {
        #expect(ends(earlier, before: host), "\(earlier.name) before \(host.name)")
      }
      let isTrial = steps.keys.contains {
        $0.name == "try" && $0.address.host?.rawValue == host.name
      }
      #expect(isTrial == (place == trial))
    }
  }

  private func waits(_ step: Step, for other: StepID, _ steps: [StepID: Step]) -> Bool {
    var open = step.after
    var seen: Set<StepID> = []
    while let next = open.popLast() {
      if next == other { return true }
      if seen.insert(next).inserted { open += steps[next]?.after ?? [] }
    }
    return false
  }

  @Test("a change in doubt is tried where it was tried before, and by nobody who is not asked")
  func doubt() throws {
    var hosts = (0..<4).map { Host(name: "host-\($0)", isHealthy: true) }
    hosts[2].isInDoubt = true
    let attended = try plan(hosts, atOnce: 10)
    #expect(
      attended.graph.steps.filter { $0.id.name == "try" }.map(\.host) == ["host-2", "host-2"])
    #expect(attended.warnings.map(\.summary) == ["it was taken back"])
    let unattended = try plan(hosts, atOnce: 10, isUnattended: true)
    #expect(unattended.graph.steps.isEmpty && unattended.deferred.count == 8)
  }

  @Test("what stands around all turns is only there where there is one")
  func frames() throws {
    var hosts = (0..<2).map { Host(name: "host-\($0)", isHealthy: true) }
    let framed = try plan(hosts, atOnce: 1, isFramed: true)
    #expect(framed.graph.steps.contains { $0.host == "frame" })
    hosts[0].isInDoubt = true
    let unattended = try plan(hosts, atOnce: 1, isUnattended: true, isFramed: true)
    #expect(unattended.graph.steps.isEmpty && unattended.pending.isEmpty)
    #expect(try plan([], atOnce: 1, isFramed: true).pending.isEmpty)
  }
}
