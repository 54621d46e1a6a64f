package import HelixModel
package import HelixPlan
import Synchronization

/// Reads the facts of all hosts in parallel, with one command for each user, or more if the output reaches its limit.
///
/// The SSH layer limits the number of concurrent logins.
package struct Observer: Sendable {
  /// The timeout for Ansible's check mode, which runs all tasks on all hosts.
  private static let ansibleCheckTimeout: Duration = .seconds(6 * 3600)

  private let shells: HostShells
  private let fingerprintKey: SecretValue
  private let timeout: Duration
  private let clock: any RunClock
  private let nonce: @Sendable () -> String
  private let events: any EventSink

  /// Creates an observer.
  ///
  /// `timeout` applies per host, `nonce` generates output delimiters, and `key` is the fingerprint key.
  package init(
    shells: HostShells, key: SecretValue, timeout: Duration = .seconds(120),
    clock: any RunClock = SystemClock(), nonce: @escaping @Sendable () -> String = randomNonce,
    events: any EventSink
  ) {
    self.shells = shells
    self.fingerprintKey = key
    self.timeout = timeout
    self.clock = clock
    self.nonce = nonce
    self.events = events
  }

  /// Returns the facts of every host, or the error for a host that is unreachable.
  ///
  /// - Throws: `CancellationError` only.
  package func observe(_ requestsByHost: [HostName: [FactRequest]]) async throws -> Observation {
    var observation = Observation()
    try await withThrowingTaskGroup(of: (HostName, Observation.HostAnswers).self) { group in
      for (host, requests) in requestsByHost.sorted(by: { $0.key < $1.key }) {
        group.addTask { (host, try await gatherFacts(requests, of: host)) }
      }
      for try await (host, answers) in group { observation.hosts[host] = answers }
    }
    return observation
  }
}

extension Observer {
  private func gatherFacts(
    _ requests: [FactRequest], of host: HostName
  ) async throws -> Observation.HostAnswers {
    let start = clock.now
    await events.report(.factGatheringStarted(.init(host: host, facts: requests.count)))
    do {
      let answers = try await answers(to: requests, on: host)
      let seconds = (clock.now - start).seconds
      await events.report(.factGatheringFinished(.init(host: host, seconds: seconds)))
      return .answered(answers)
    } catch {
      try Task.checkCancellation()
      let diagnostic = shells.connectionError(
        of: host, error, secrets: [("fingerprint key", fingerprintKey)])
      await events.report(.factGatheringFailed(.init(host: host, diagnostic: diagnostic)))
      return .unreachable(diagnostic)
    }
  }

  private func answers(
    to requests: [FactRequest], on host: HostName
  ) async throws -> [FactID: FactAnswer] {
    let shell = try await shells.shell(to: host)
    var all: [FactID: FactAnswer] = [:]
    for user in (requests.isEmpty ? [.root] : requests.map(\.user).uniqued()) {
      let own = requests.filter { $0.user == user }
      do {
        var rest: [FactRequest] = own
        repeat {
          all.merge(try await answers(to: rest, on: host, as: user, shell)) { first, _ in first }
          rest.removeAll { all[$0.id] != nil }
        } while !rest.isEmpty
      } catch {
        try Task.checkCancellation()
        guard !own.isEmpty, own.allSatisfy(\.isOptional) else { throw error }
        let failure = shells.connectionError(
          of: host, error, secrets: [("fingerprint key", fingerprintKey)])
        for request in own { all[request.id] = FactAnswer(failure: failure) }
      }
    }
    return all
  }

  private func answers(
    to requests: [FactRequest], on host: HostName, as user: Become, _ shell: any Shell
  ) async throws -> [FactID: FactAnswer] {
    let script = ObservationScript(requests, nonce: nonce())
    // Send the key to a non-root user only if a fact needs it, because that user's processes can read stdin.
    let needsKey = user == .root || requests.contains(where: \.computesFingerprint)
    let key = needsKey ? fingerprintKey : SecretValue("")
    var command = Command(
      "sh -s", input: .secret(script.text(key: key, now: clock.wallTime / 1000)),
      become: shells.become(on: host, as: user), effect: .query,
      timeout: host == .ansible ? Self.ansibleCheckTimeout : timeout)
    let progress = Mutex("")
    command.onTimeout = { output in progress.withLock { $0 = output.errors } }
    let output: CommandOutput
    do {
      output = try await shell.run(command)
    } catch {
      let errors = progress.withLock { $0 }
      throw script.timeoutError(after: command.timeout, errors: errors) ?? error
    }
    let received = clock.wallTime / 1000
    do throws(Diagnostic) {
      // Without a fact, only the status shows whether the shell works.
      guard output.status == 0 || !requests.isEmpty else { throw script.incompleteOutput(after: 0) }
      var answers = try script.answers(in: output.output, key: fingerprintKey)
      for request in requests where request.readsControllerTime {
        answers[request.id]?.output += "\(received)\n"
      }
      return answers
    } catch {
      throw addingStderr(error, by: output)
    }
  }

  /// Adds the shell's stderr to a diagnostic, because it usually explains why the output is incomplete.
  private func addingStderr(_ diagnostic: Diagnostic, by output: CommandOutput) -> Diagnostic {
    let errorLines = plainLines(output.withoutPartialLines.errors)
      .filter { !$0.hasPrefix(ObservationScript.progressPrefix) }
    var explained = diagnostic
    explained.evidence = Diagnostic.Evidence(
      command: "sh -s (fact-gathering script on standard input)", status: output.status,
      lastLines: errorLines)
    return explained
  }
}

extension FactRequest {
  fileprivate var computesFingerprint: Bool { command.contains("helix_fingerprint") }
  fileprivate var readsControllerTime: Bool { command.contains("${\(FactPrelude.nowVariable)") }
}
