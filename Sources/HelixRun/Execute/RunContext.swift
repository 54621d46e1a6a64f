import FoundationEssentials
import Glibc
package import HelixModel
package import HelixPlan
import Synchronization

/// The dependencies for applying a plan.
package struct RunContext: Sendable {
  let shells: HostShells
  let secrets: any SecretStore
  let artifacts: any ArtifactStore
  let providers: [ProviderHandler]
  let kubeconfigs: any KubeconfigMerging
  let diagnoses: [String: TimeoutDiagnosis]
  let home: String
  let clock: any RunClock
  let nonce: @Sendable () -> String
  /// Who runs the steps, for the records that long steps keep on hosts.
  let run: RunIdentity
  /// What every command that changes something shows, so that a run that has lost the lock can do no more; nil when the hosts
  /// belong to no cluster.
  let fence: Fence?
  /// Throws where no step may begin any more; nil where nothing but the fence decides.
  let permit: (@Sendable () async throws -> Void)?
  /// Asks whoever applies the plan; nil when nobody has answered.
  let ask: @Sendable (Question) async -> SecretValue?

  /// The context of a run: `diagnoses` are all ways of finding out why a wait did not come true, `home`
  /// is what `~` stands for, `nonce` gives a new name for every temporary file, and `fence` comes
  /// with the lock of the cluster.
  package init(
    shells: HostShells, secrets: any SecretStore, artifacts: any ArtifactStore,
    providers: [ProviderHandler] = [],
    kubeconfigs: any KubeconfigMerging, diagnoses: [String: TimeoutDiagnosis], home: String,
    clock: any RunClock = SystemClock(), nonce: @escaping @Sendable () -> String = randomNonce,
    run: RunIdentity = .here("apply"), fence: Fence? = nil,
    permit: (@Sendable () async throws -> Void)? = nil,
    ask: @escaping @Sendable (Question) async -> SecretValue? = { _ in nil }
  ) {
    self.shells = shells
    self.secrets = secrets
    self.artifacts = artifacts
    self.providers = providers
    self.kubeconfigs = kubeconfigs
    self.diagnoses = diagnoses
    self.home = home
    self.clock = clock
    self.nonce = nonce
    self.run = run
    self.fence = fence
    self.permit = permit
    self.ask = ask
  }
}

/// Values that steps of a run determine for later steps of the same run.
actor LearnedValues {
  private(set) var values: [LearnedName: String] = [:]

  func learn(_ name: LearnedName, _ value: String) { values[name] = value }
}

/// A request to stop a run.
///
/// The first time it ends with the steps under way, the second time at once. One request serves one
/// run.
package final class StopRequest: Sendable {
  private let count = Atomic(0)
  private let first = AsyncStream.makeStream(of: Never.self)
  private let second = AsyncStream.makeStream(of: Never.self)

  package init() {}

  /// Asks to stop; to be called for every Ctrl-C.
  package func request() {
    switch count.add(1, ordering: .acquiringAndReleasing).newValue {
    case 1: first.continuation.finish()
    case 2: second.continuation.finish()
    default: break
    }
  }

  /// Whether anybody has asked.
  package var isRequested: Bool { count.load(ordering: .acquiring) > 0 }

  /// Returns when somebody has asked, or the task is cancelled; to be called once.
  package func requested() async { for await _ in first.stream {} }

  /// Returns when somebody has asked twice, or the task is cancelled.
  func requestedTwice() async { for await _ in second.stream {} }
}

/// What a program of this machine asks whoever applies the plan.
package struct Question: Sendable, Decodable {
  private enum CodingKeys: String, CodingKey {
    case message, file
    case isHidden = "hidden"
  }

  /// Begins a note that is a question, as JSON.
  private static let mark = "\u{5}"

  package let message: String
  /// Whether the answer must not be seen.
  package let isHidden: Bool
  /// Where the program waits for the answer.
  private let file: String

  /// Nil for every other note, and for one that no program of this run has written.
  init?(note: String) {
    guard note.hasPrefix(Self.mark),
      let question = try? JSONDecoder().decode(
        Question.self, from: Data(note.dropFirst(Self.mark.count).utf8)),
      question.file.contains("/helix-infra-ansible-\(getpid())/")
    else { return nil }
    self = question
  }

  /// Hands the answer over behind a `=`; an empty file says that there is none.
  func answer(_ value: SecretValue?) throws(Diagnostic) {
    let text = value.map { "=" + String(decoding: $0.reveal(), as: UTF8.self) } ?? ""
    try OperatorFile(file, home: "").write(text, mode: "0600")
  }
}
