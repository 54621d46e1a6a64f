import HelixModel
import HelixPlan
import TestSupport
import Testing

/// Checks the step dependencies of rollouts over random hosts, some of which are deferred.
@Suite("rollout order")
struct RolloutOrderTests {
  private struct Host {
    let name: String
    let isHealthy: Bool
    var isDeferred = false
    var wasRolledBack = false
  }

  /// Returns a file and the service restart that applies it, like a k3s configuration change.
  private func resources(_ host: Host, _ index: Int, concurrency: Int) -> [StubResource] {
    let position = RolloutPosition(
      group: "group", index: index, concurrency: concurrency, isHealthy: host.isHealthy)
    let service = StubResource.address("\(host.name)/service")
    func change(_ text: String, _ edit: (inout ResourceChange) -> Void) -> ComparisonOutcome {
      let address = StubResource.address(text)
      var work = ResourceChange(.update, reason: "", steps: [StubResource.step(address)])
      work.canarySteps = {
        #expect(host.isHealthy, "only a canary needs these steps")
        return [StubResource.step(address, "try")]
      }
      work.rollout = position
      edit(&work)
      return .change(work)
    }
    let file = change("\(host.name)/file") { $0.dependencies = Dependency.on([service], .planned) }
    let restart: ComparisonOutcome =
      host.isDeferred
      ? .deferred(Diagnostic("the disk is full"))
      : change("\(host.name)/service") {
        if host.wasRolledBack {
          $0.confirmationReason = Diagnostic("it was rolled back", severity: .warning)
        }
      }
    return [
      StubResource(address: StubResource.address("\(host.name)/file")) { _ in file },
      StubResource(address: service, after: [StubResource.address("\(host.name)/file")]) { _ in
        restart
      },
    ]
  }

  /// A hook that surrounds the whole rollout.
  private var rolloutHook: StubResource {
    let address = StubResource.address("frame/all")
    var change = ResourceChange(.update, reason: "", steps: [StubResource.step(address)])
    change.hook = .around(resourceType: "service")
    return StubResource(address: address) { [change] _ in .change(change) }
  }

  private func plan(
    _ hosts: [Host], concurrency: Int, isUnattended: Bool = false, hasHook: Bool = false
  ) throws -> Plan {
    let all =
      (hasHook ? [rolloutHook] : [])
      + hosts.enumerated().flatMap { resources($1, $0, concurrency: concurrency) }
    let desired = DesiredState(stages: [Stage(title: "", items: [.init(resources: all)])])
    var observation = Observation()
    for host in hosts.map(\.name) + ["frame"] {
      observation.hosts[HostName(host)] = .answered([:])
    }
    return try Planner.plan(
      desired, observation: observation,
      fingerprints: PlainFingerprinter(), approval: isUnattended ? .unattended : .reviewed)
  }

  @Test(
    "changes the canary first, then the remaining hosts within the concurrency limit",
    arguments: 1...60)
  func canaryThenConcurrency(_ seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let concurrency = Int.random(in: 1...4, using: &random)
    let hosts = (0..<Int.random(in: 1...12, using: &random)).map { number in
      Host(
        name: "host-\(number)", isHealthy: Int.random(in: 0..<4, using: &random) > 0,
        isDeferred: Int.random(in: 0..<5, using: &random) == 0)
    }
    let plan = try plan(hosts, concurrency: concurrency)
    let steps = Dictionary(uniqueKeysWithValues: plan.graph.steps.map { ($0.id, $0) })
    let changed = hosts.filter { !$0.isDeferred }
    #expect(Set(steps.keys.compactMap(\.address.host)) == Set(changed.map { HostName($0.name) }))
    func finishes(_ host: Host, before other: Host) -> Bool {
      let own = steps.values.filter { $0.id.address.host?.rawValue == host.name }
      let later = steps.values.filter { $0.id.address.host?.rawValue == other.name }
      return later.allSatisfy { step in
        own.allSatisfy { dependsTransitively(step, for: $0.id, steps) }
      }
    }
    let canary = changed.firstIndex { $0.isHealthy }
    for (index, host) in changed.enumerated() {
      if let canary, index > canary { #expect(finishes(changed[canary], before: host)) }
      for earlier in changed[..<max(0, index - concurrency + 1)] {
        #expect(finishes(earlier, before: host), "\(earlier.name) before \(host.name)")
      }
      let isCanary = steps.keys.contains {
        $0.name == "try" && $0.address.host?.rawValue == host.name
      }
      #expect(isCanary == (index == canary))
    }
  }

  private func dependsTransitively(_ step: Step, for other: StepID, _ steps: [StepID: Step]) -> Bool
  {
    var open = step.after
    var seen: Set<StepID> = []
    while let next = open.popLast() {
      if next == other { return true }
      if seen.insert(next).inserted { open += steps[next]?.after ?? [] }
    }
    return false
  }

  @Test("retries a rolled-back change on the same canary, but only in an interactive run")
  func retryAfterRollback() throws {
    var hosts = (0..<4).map { Host(name: "host-\($0)", isHealthy: true) }
    hosts[2].wasRolledBack = true
    let attended = try plan(hosts, concurrency: 10)
    #expect(
      attended.graph.steps.filter { $0.id.name == "try" }.map(\.host) == ["host-2", "host-2"])
    #expect(attended.warnings.map(\.summary) == ["it was rolled back"])
    let unattended = try plan(hosts, concurrency: 10, isUnattended: true)
    #expect(unattended.graph.steps.isEmpty && unattended.deferred.count == 8)
  }

  @Test("plans a rollout hook only if a host changes")
  func unusedHook() throws {
    var hosts = (0..<2).map { Host(name: "host-\($0)", isHealthy: true) }
    let withHook = try plan(hosts, concurrency: 1, hasHook: true)
    #expect(withHook.graph.steps.contains { $0.host == "frame" })
    hosts[0].wasRolledBack = true
    let unattended = try plan(hosts, concurrency: 1, isUnattended: true, hasHook: true)
    #expect(unattended.graph.steps.isEmpty && unattended.pendingChanges.isEmpty)
    #expect(try plan([], concurrency: 1, hasHook: true).pendingChanges.isEmpty)
  }
}
