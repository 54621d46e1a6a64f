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
  /// Merges fetched text into the text of a local file, which is nil if the file is missing.
  let merge: @Sendable (String, String?) throws -> String
  let diagnoses: [String: TimeoutDiagnosis]
  let home: String
  let clock: any RunClock
  let nonce: @Sendable () -> String
  /// The identity of this run, which background steps record on hosts.
  let run: RunIdentity
  /// The fencing token sent with every change; nil without a cluster.
  ///
  /// Hosts use the token to reject a run that has lost the lock.
  let fence: Fence?
  /// An optional check that runs before each step, in addition to the fence.
  ///
  /// If the check throws, the step does not start.
  let beforeStepCheck: (@Sendable () async throws -> Void)?
  /// Prompts the user; returns nil if there is no answer.
  let ask: @Sendable (Question) async -> SecretValue?
  /// Completes the commands in failures and notes, which the run record stores as text.
  package var commands: (any CommandRenderer)?
  package var causes: [ReportedCause] = []
  /// The rules for the `RawText` in the output of steps.
  package var redaction: (any RawTextRedaction)?

  /// Creates the context of a run.
  ///
  /// `diagnoses` explain why a wait timed out, `home` is the expansion of `~`, `nonce` generates unique names for
  /// temporary files, and `fence` comes from the cluster lock.
  package init(
    shells: HostShells, secrets: any SecretStore, artifacts: any ArtifactStore,
    providers: [ProviderHandler] = [],
    merge: @escaping @Sendable (String, String?) throws -> String,
    diagnoses: [String: TimeoutDiagnosis], home: String,
    clock: any RunClock = SystemClock(), nonce: @escaping @Sendable () -> String = randomNonce,
    run: RunIdentity = .current("apply"), fence: Fence? = nil,
    permit: (@Sendable () async throws -> Void)? = nil,
    ask: @escaping @Sendable (Question) async -> SecretValue? = { _ in nil }
  ) {
    self.shells = shells
    self.secrets = secrets
    self.artifacts = artifacts
    self.providers = providers
    self.merge = merge
    self.diagnoses = diagnoses
    self.home = home
    self.clock = clock
    self.nonce = nonce
    self.run = run
    self.fence = fence
    self.beforeStepCheck = permit
    self.ask = ask
  }

  func render(_ remedy: Remedy) -> Remedy { commands?.render(remedy) ?? remedy }
}

/// Values read by earlier steps for use by later steps of the same run.
actor LearnedValues {
  private(set) var values: [LearnedName: String] = [:]

  func learn(_ name: LearnedName, _ value: String) { values[name] = value }
}

/// A request to stop a run.
///
/// The first request lets running steps finish, and the second interrupts them. Use one instance per run.
package final class StopRequest: Sendable {
  private let requestCount = Atomic(0)
  private let firstRequest = AsyncStream.makeStream(of: Never.self)
  private let secondRequest = AsyncStream.makeStream(of: Never.self)

  package init() {}

  /// Requests a stop; call it for every Ctrl-C.
  package func request() {
    switch requestCount.add(1, ordering: .acquiringAndReleasing).newValue {
    case 1: firstRequest.continuation.finish()
    case 2: secondRequest.continuation.finish()
    default: break
    }
  }

  package var isRequested: Bool { requestCount.load(ordering: .acquiring) > 0 }

  /// Waits for the first request or for task cancellation; call it only once.
  package func waitForRequest() async { for await _ in firstRequest.stream {} }

  /// Waits for the second request or for task cancellation.
  func waitForSecondRequest() async { for await _ in secondRequest.stream {} }
}

/// A prompt from a local child process to the user.
package struct Question: Sendable, Decodable {
  private enum CodingKeys: String, CodingKey {
    case message, file
    case isHidden = "hidden"
  }

  /// The prefix of a progress note that contains a JSON-encoded question.
  private static let notePrefix = "\u{5}"

  package let message: String
  /// Whether the answer must not be echoed.
  package let isHidden: Bool
  /// The file from which the child process reads the answer.
  private let file: String

  /// Parses a progress note; nil unless it is a question from a child process of this run.
  init?(note: String) {
    guard note.hasPrefix(Self.notePrefix),
      let question = try? JSONDecoder().decode(
        Question.self, from: Data(note.dropFirst(Self.notePrefix.count).utf8)),
      question.file.contains("/helix-infra-ansible-\(getpid())/")
    else { return nil }
    self = question
  }

  /// Writes the answer to the file with the prefix `=`; an empty file means no answer.
  func writeAnswer(_ value: SecretValue?) throws(Diagnostic) {
    let text = value.map { "=" + String(decoding: $0.reveal(), as: UTF8.self) } ?? ""
    try ControllerFile(file, home: "").write(text)
  }
}
