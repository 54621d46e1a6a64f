package import HelixModel

/// Controls which hosts receive a sudo password, so that a wrong password does not lock accounts.
///
/// A host receives a password only after sudo prompts for it. Unreachable and passwordless hosts therefore take no part
/// in verifying the password, and do not delay other hosts.
///
/// A new password is tried on one host at a time, and a rejection blocks it on all hosts. Once any host has accepted
/// the password, a rejection affects only the rejecting host.
package actor SudoPasswords {
  /// Runs a no-op command with sudo, and returns the problem if sudo fails.
  package typealias Check = @Sendable () async throws -> BecomeProblem?

  private struct HostPassword: Hashable {
    var password: SecretValue
    var host: HostName
  }

  private var acceptedPasswords: Set<HostPassword> = []
  private var problems: [HostPassword: BecomeProblem] = [:]
  private var checksInProgress: Set<HostPassword> = []
  /// The hosts on which sudo requires a password but no password is configured.
  private var hostsRequiringPassword: Set<HostName> = []
  private var waiters: [AsyncStream<Void>.Continuation] = []

  package init() {}

  /// Runs `attempt` without the password, then retries with the password if sudo prompts and `check` passes.
  ///
  /// If the host has already accepted the password, the attempt without it is skipped.
  package nonisolated func run<Value: Sendable>(
    _ escalation: PrivilegeEscalation, on host: HostName, check: @escaping Check,
    attempt: @Sendable (PrivilegeEscalation) async throws -> Result<Value, BecomeProblem>
  ) async throws -> Result<Value, BecomeProblem> {
    guard let password = escalation.password else {
      // `sudo -n` is faster, but each failure may count toward an account lockout. Stop using it once it fails on this
      // host.
      var guarded = escalation
      guarded.withholdsPassword = await requiresPassword(host)
      let result = try await attempt(guarded)
      if escalation.method == .sudo, case .failure(.passwordNeeded) = result {
        await recordPrompt(on: host)
      }
      return result
    }
    let use = HostPassword(password: password, host: host)
    if await !isAccepted(use) {
      var withheld = escalation
      withheld.withholdsPassword = true
      let result = try await attempt(withheld)
      guard case .failure(.passwordNeeded) = result else { return result }
      if let problem = try await verify(use, check) { return .failure(problem) }
    }
    let result = try await attempt(escalation)
    // Record a rejection even after an earlier success, because a step may have changed the password.
    if case .failure(.passwordRefused) = result { await record(.passwordRefused, for: use) }
    return result
  }

  /// Returns whether a host has refused the password, and no host has accepted it.
  package func isRefused(_ password: SecretValue) -> Bool { refusingHost(of: password) != nil }

  /// Returns whether the password must not be sent to the host.
  package func isBlocked(_ password: SecretValue, on host: HostName) -> Bool {
    problems[HostPassword(password: password, host: host)] != nil
  }

  /// Blocks a password on `host` if another host rejected it and no host accepted it.
  package func blockIfRefused(_ password: SecretValue, on host: HostName) {
    let use = HostPassword(password: password, host: host)
    guard problems[use] == nil, let other = refusingHost(of: password) else { return }
    problems[use] = .passwordWithheld(refusedBy: other)
  }

  private func requiresPassword(_ host: HostName) -> Bool { hostsRequiringPassword.contains(host) }

  private func recordPrompt(on host: HostName) { hostsRequiringPassword.insert(host) }

  private func isAccepted(_ use: HostPassword) -> Bool { acceptedPasswords.contains(use) }

  private func isAcceptedByAnyHost(_ password: SecretValue) -> Bool {
    acceptedPasswords.contains { $0.password == password }
  }

  private func refusingHost(of password: SecretValue) -> HostName? {
    guard !isAcceptedByAnyHost(password) else { return nil }
    return problems.filter { $0.key.password == password && $0.value == .passwordRefused }
      .map(\.key.host).min()
  }

  private func verify(_ use: HostPassword, _ check: @escaping Check) async throws -> BecomeProblem?
  {
    while !acceptedPasswords.contains(use) {
      blockIfRefused(use.password, on: use.host)
      if let problem = problems[use] { return problem }
      let mustWait =
        isAcceptedByAnyHost(use.password)
        ? checksInProgress.contains(use) : checksInProgress.contains { $0.password == use.password }
      if mustWait { try await waitForCheck() } else { try await runCheck(check, of: use) }
    }
    return nil
  }

  /// Runs the check in a separate task, so that the result is recorded even if the caller is cancelled.
  private func runCheck(_ check: @escaping Check, of use: HostPassword) async throws {
    checksInProgress.insert(use)
    let task = Task {
      defer {
        checksInProgress.remove(use)
        for waiter in waiters { waiter.finish() }
        waiters = []
      }
      record(try await check(), for: use)
    }
    while checksInProgress.contains(use) { try await waitForCheck() }
    try await task.value
  }

  private func record(_ problem: BecomeProblem?, for use: HostPassword) {
    switch problem {
    // Treat the password as accepted. sudo reports these errors only after authentication, and they may apply to only
    // one target user.
    case nil, .notAllowed, .shellNotInPath: acceptedPasswords.insert(use)
    case let problem?:
      acceptedPasswords.remove(use)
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
