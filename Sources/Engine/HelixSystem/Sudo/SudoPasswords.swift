package import HelixModel

/// Decides which hosts receive a sudo password during one run, so that a wrong one locks no account.
///
/// A host receives a password only after its sudo has prompted, so unreachable and passwordless hosts neither
/// delay the others nor prove anything. Until one host has accepted a password, hosts check it one at a time,
/// and a refusal applies to all of them. After that, a refusal applies only to its host.
package actor SudoPasswords {
  /// Runs a command that does nothing, and returns the reason if sudo does not run it.
  package typealias Check = @Sendable () async throws -> BecomeProblem?

  private struct Use: Hashable {
    var password: SecretValue
    var host: HostName
  }

  private var accepted: Set<Use> = []
  private var problems: [Use: BecomeProblem] = [:]
  private var checking: Set<Use> = []
  /// The hosts without a configured password whose sudo has asked for one.
  private var prompting: Set<HostName> = []
  private var waiters: [AsyncStream<Void>.Continuation] = []

  package init() {}

  /// Runs `attempt` with the password withheld, and again with the password if sudo prompts and `check` passes.
  ///
  /// Once the host has accepted the password, only the second attempt is made.
  package nonisolated func run<Value: Sendable>(
    _ escalation: PrivilegeEscalation, on host: HostName, check: @escaping Check,
    attempt: @Sendable (PrivilegeEscalation) async throws -> Result<Value, BecomeProblem>
  ) async throws -> Result<Value, BecomeProblem> {
    guard let password = escalation.password else {
      // `sudo -n` is the fastest, but may count as a failure, so it is not repeated on a host where it failed.
      var guarded = escalation
      guarded.withholdsPassword = await isPrompting(host)
      let result = try await attempt(guarded)
      if escalation.method == .sudo, case .failure(.passwordNeeded) = result {
        await recordPrompt(on: host)
      }
      return result
    }
    let use = Use(password: password, host: host)
    if await !isAccepted(use) {
      var withheld = escalation
      withheld.withholdsPassword = true
      let result = try await attempt(withheld)
      guard case .failure(.passwordNeeded) = result else { return result }
      if let problem = try await verify(use, check) { return .failure(problem) }
    }
    let result = try await attempt(escalation)
    // A step may change the password during the run.
    if case .failure(.passwordRefused) = result { await record(.passwordRefused, for: use) }
    return result
  }

  /// Returns whether a host has refused the password, and no host has accepted it.
  package func isRefused(_ password: SecretValue) -> Bool { refusingHost(of: password) != nil }

  /// Returns whether the password must not be sent to the host.
  package func isBlocked(_ password: SecretValue, on host: HostName) -> Bool {
    problems[Use(password: password, host: host)] != nil
  }

  /// Blocks a password that `isRefused` on a host that has not tried it yet.
  package func blockIfRefused(_ password: SecretValue, on host: HostName) {
    let use = Use(password: password, host: host)
    guard problems[use] == nil, let other = refusingHost(of: password) else { return }
    problems[use] = .passwordWithheld(refusedBy: other)
  }

  private func isPrompting(_ host: HostName) -> Bool { prompting.contains(host) }

  private func recordPrompt(on host: HostName) { prompting.insert(host) }

  private func isAccepted(_ use: Use) -> Bool { accepted.contains(use) }

  private func isProven(_ password: SecretValue) -> Bool {
    accepted.contains { $0.password == password }
  }

  private func refusingHost(of password: SecretValue) -> HostName? {
    guard !isProven(password) else { return nil }
    return problems.filter { $0.key.password == password && $0.value == .passwordRefused }
      .map(\.key.host).min()
  }

  private func verify(_ use: Use, _ check: @escaping Check) async throws -> BecomeProblem? {
    while !accepted.contains(use) {
      blockIfRefused(use.password, on: use.host)
      if let problem = problems[use] { return problem }
      let mustWait =
        isProven(use.password)
        ? checking.contains(use) : checking.contains { $0.password == use.password }
      if mustWait { try await waitForCheck() } else { try await perform(check, of: use) }
    }
    return nil
  }

  /// Runs the check in a task of its own, so that its result is recorded even if the caller is cancelled.
  private func perform(_ check: @escaping Check, of use: Use) async throws {
    checking.insert(use)
    let task = Task {
      defer {
        checking.remove(use)
        for waiter in waiters { waiter.finish() }
        waiters = []
      }
      record(try await check(), for: use)
    }
    while checking.contains(use) { try await waitForCheck() }
    try await task.value
  }

  private func record(_ problem: BecomeProblem?, for use: Use) {
    switch problem {
    // sudo reports these two only after the password, and they may apply to only one target user.
    case nil, .notAllowed, .pathTooShort: accepted.insert(use)
    case let problem?:
      accepted.remove(use)
      problems[use] = problem
    }
  }

  private func waitForCheck() async throws {
    let (stream, waiter) = AsyncStream.makeStream(of: Void.self)
    waiters.append(waiter)
    for await _ in stream {}
    try Task.checkCancellation()
  }
}
