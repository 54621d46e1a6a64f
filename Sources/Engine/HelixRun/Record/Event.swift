package import HelixModel
package import HelixPlan

/// One event of a run; it contains titles and redacted text, never a secret.
package enum Event: Hashable, Sendable {
  case factGatheringStarted(FactGatheringStarted)
  case factGatheringFinished(FactGatheringFinished)
  case factGatheringFailed(FactGatheringFailed)
  case runStarted(RunStarted)
  case stepWaiting(StepWaiting)
  case stepStarted(StepStarted)
  case instructionStarted(InstructionStarted)
  case note(Note)
  case uploading(Uploading)
  case stepEnded(StepEnded)
  case runStopping(RunStopping)
  case runEnded(RunEnded)
}

extension Event {
  /// Whether the event is written to run records and machine-readable output.
  package var isRecorded: Bool {
    if case .uploading(let uploading) = self { uploading.isMilestone } else { true }
  }
}

/// Receives events in order.
///
/// `report` returns after the event has been handled.
package protocol EventSink: Sendable {
  func report(_ event: Event) async
}

/// Forwards each event to several sinks in sequence.
package struct MultiplexEventSink: EventSink {
  private let sinks: [any EventSink]

  package init(_ sinks: [any EventSink]) { self.sinks = sinks }

  package func report(_ event: Event) async {
    for sink in sinks { await sink.report(event) }
  }
}

extension Event {
  /// Fact gathering has started on a host.
  package struct FactGatheringStarted: Hashable, Sendable, Codable {
    package var host: HostName
    package var facts: Int
  }

  /// A host returned all its facts.
  package struct FactGatheringFinished: Hashable, Sendable, Codable {
    package var host: HostName
    package var seconds: Double
  }

  /// Fact gathering failed on a host.
  package struct FactGatheringFailed: Hashable, Sendable, Codable {
    package var host: HostName
    package var diagnostic: Diagnostic
  }

  /// A summary of the plan, reported when the run starts.
  package struct RunStarted: Hashable, Sendable, Codable {
    /// Pending changes by action.
    package var changes: [String: Int]
    package var steps: Int
    package var parallelism: Int
    /// The command that was run.
    ///
    /// In older records, both `command` and `user` are nil.
    package var command: String?
    package var user: String?
    /// The hosts with changes; the cluster scope counts as a host.
    package var hosts: [String]?
    /// The cluster name; nil if there is no cluster or the run record is from an early build of 0.1.
    package var cluster: String?
    /// The run's inputs and planned changes; nil in older records.
    package var overview: RunOverview?
  }

  /// The voting members of etcd, according to the last quorum check and the steps since then.
  package struct Voters: Hashable, Sendable, Codable {
    /// The number of healthy members unaffected by running steps.
    package var healthy: Int
    /// The number of previously healthy members that a running step may stop.
    package var changing: Int
    package var total: Int

    package var majority: Int { total / 2 + 1 }
  }

  /// A ready step is waiting for etcd quorum.
  ///
  /// The event is reported again whenever the reason changes.
  package struct StepWaiting: Hashable, Sendable, Codable {
    package var step: StepID
    package var title: String
    package var host: HostName?
    /// The reason for the wait: too few healthy members, or a step that must finish first.
    package var words: String
    /// The steps that this step depends on or runs after; nil in older records.
    package var after: [StepID]?
    package var voters: Voters?
  }

  package struct StepStarted: Hashable, Sendable, Codable {
    package var step: StepID
    package var title: String
    package var host: HostName?
    /// The steps that this step depends on or runs after; nil in older records.
    package var after: [StepID]?
    /// The effect of the step on etcd quorum; nil if it has none.
    package var spends: QuorumCost?
    /// The seconds for which the step monitors a canary; nil for other steps.
    package var watch: Int?
    /// The etcd member counts; nil before the run's first quorum check.
    package var voters: Voters?
  }

  package struct InstructionStarted: Hashable, Sendable, Codable {
    package var step: StepID
    /// The 1-based position of the instruction in its step.
    package var number: Int
    package var of: Int
    /// A description of the instruction.
    package var words: String
  }

  /// A progress message from a running step.
  package struct Note: Hashable, Sendable, Codable {
    package var step: StepID
    package var text: String
    /// True for a transient status message, which the next note replaces.
    package var isStatus: Bool?
  }

  /// The progress of a file upload to a step's host.
  package struct Uploading: Hashable, Sendable, Codable {
    package var step: StepID
    package var file: String
    /// The number of bytes sent; equals `total` once the host has verified the file.
    package var sent: Int
    package var total: Int
    /// Whether the upload has reached the next multiple of 10%.
    ///
    /// Run records store only milestones, while the terminal shows every percent.
    package var isMilestone = true

    private enum CodingKeys: CodingKey { case step, file, sent, total }

    package var percent: Int { total > 0 ? sent * 100 / total : 100 }
  }

  package struct StepEnded: Hashable, Sendable {
    package var step: StepID
    package var outcome: StepOutcome
    package var seconds: Double
    package var voters: Voters?
  }

  /// The user requested a stop, so no further steps start.
  package struct RunStopping: Hashable, Sendable, Codable {
    package var running: [StepID]
    /// Whether the running steps are interrupted instead of being allowed to finish.
    package var atOnce: Bool
  }

  package struct RunEnded: Hashable, Sendable, Codable {
    package var verdict: RunSummary.Verdict
    /// The number of steps by outcome name.
    package var steps: [String: Int]
    package var seconds: Double
    /// The hosts with deferred changes; nil if there are none.
    package var leftOut: [DeferredScope]?
    /// The hosts on which a change was rolled back; nil if there are none.
    package var rolledBackHosts: [HostName]?
    /// True if this event ends one phase rather than the whole command; otherwise nil.
    package var isPhase: Bool?

    private enum CodingKeys: String, CodingKey {
      case verdict, steps, seconds, leftOut, isPhase
      case rolledBackHosts = "takenBack"
    }
  }
}
