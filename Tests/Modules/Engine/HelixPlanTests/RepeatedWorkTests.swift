import HelixModel
import HelixPlan
import Synchronization
import Testing

@Suite("work that the planner does only once")
struct RepeatedWorkTests {
  private final class Calls: Sendable {
    private let names = Mutex<[String]>([])

    var all: [String] { names.withLock { $0 } }

    func add(_ name: String) { names.withLock { $0.append(name) } }
  }

  private struct Counted: Resource {
    let address: ResourceAddress
    let calls: Calls

    var factsIdentity: ObjectIdentifier? { ObjectIdentifier(calls) }

    var dependencies: [Dependency] {
      calls.add("dependencies")
      return []
    }

    var requiredFacts: [FactQuery] {
      calls.add("facts")
      return [FactQuery(FactRequest(id: "machine", command: "uname"), on: "web")]
    }

    func compare(_ facts: inout FactReader) -> ComparisonOutcome {
      var change = ResourceChange(.update, fields: [], reason: "it differs", steps: [])
      change.rollout = RolloutPosition(group: "all", index: 0, concurrency: 1, isHealthy: true)
      return .change(change)
    }
  }

  private let calls = Calls()
  private let observation = Observation(hosts: ["web": .answered([:])])

  private var desired: DesiredState {
    let resources: [any Resource] = ["config", "service"].map {
      Counted(address: ResourceAddress(host: "web", kind: $0), calls: calls)
    }
    return DesiredState(stages: [Stage(title: "play", items: [Stage.Item(resources: resources)])])
  }

  @Test("lists the dependencies of each resource once")
  func dependencies() throws {
    _ = try Planner.plan(desired, observation: observation, fingerprints: PlainFingerprinter())
    #expect(calls.all == ["dependencies", "dependencies"])
  }

  @Test("lists shared facts once")
  func facts() {
    #expect(desired.requiredFacts["web"]?.count == 1)
    #expect(calls.all == ["facts"])
  }

  @Test("computes each variant of a shared view once")
  func variants() throws {
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprinter())
    for role in ["server", "agent", "server"] {
      let view = try facts.sharedView(String.self, variant: [role]) { (_) throws(Diagnostic) in
        calls.add(role)
        return role
      }
      #expect(view == role)
    }
    #expect(calls.all == ["server", "agent"])
  }
}
