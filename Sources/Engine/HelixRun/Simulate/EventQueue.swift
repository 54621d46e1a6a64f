import HelixModel
import HelixPlan

/// The pending events of a simulation, ordered by virtual time in milliseconds.
struct EventQueue {
  /// The result of a step as the run observes it.
  enum StepResult: Hashable {
    case done, failed, interrupted
    /// The run lost contact with the step, which may still be running.
    case unknown
  }

  /// A change in a server's state.
  enum HostEvent {
    case stops(Int, byRun: Bool)
    case starts(Int)
    case joinsAsLearner(Int)
    case becomesVoter(Int)
    case leaves(Int)
    case unreachable(Int, Bool)
  }

  enum Event {
    /// A step ends.
    ///
    /// `number` identifies the event, so that superseded end events for the same step can be ignored.
    case ends(Int, number: Int, StepResult)
    case host(HostEvent)
    case quorumChecked([HostName: EtcdStatus], since: Int)
    case fault(SimulatedFault)
    case wake
    case immediateStopRequested
  }

  private var events: [(time: Int, number: Int, event: Event)] = []
  /// The total number of events ever added.
  private(set) var addedEventCount = 0
  /// The number of queued stop events for each server, counting only stops caused by the run.
  private(set) var pendingStops: [Int: Int] = [:]

  /// Schedules an event and returns its sequence number.
  @discardableResult
  mutating func add(_ event: Event, at time: Int) -> Int {
    addedEventCount += 1
    updatePendingStops(event, by: 1)
    events.append((time, addedEventCount, event))
    return addedEventCount
  }

  /// Removes and returns the earliest event; ties are resolved in insertion order.
  mutating func next() -> (time: Int, event: Event)? {
    guard var best = events.indices.first else { return nil }
    for index in events.indices
    where (events[index].time, events[index].number) < (events[best].time, events[best].number) {
      best = index
    }
    events.swapAt(best, events.count - 1)
    guard let (time, _, event) = events.popLast() else { return nil }
    updatePendingStops(event, by: -1)
    return (time, event)
  }

  private mutating func updatePendingStops(_ event: Event, by delta: Int) {
    switch event {
    case .host(.stops(let server, byRun: true)): pendingStops[server, default: 0] += delta
    default: break
    }
  }
}

/// A random generator with the same sequence for the same seed, on every machine.
package struct SplitMix64: RandomNumberGenerator, Sendable {
  private var state: UInt64

  package init(seed: UInt64) { state = seed }

  package mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }

  /// Returns a random number in the closed range.
  package mutating func number(_ range: ClosedRange<Int>) -> Int {
    range.lowerBound + Int(next() >> 33) % (range.upperBound - range.lowerBound + 1)
  }

  /// Returns true with a probability of 1 in `times`.
  package mutating func once(in times: Int) -> Bool { number(1...times) == 1 }
}
