import HelixModel
import HelixPlan

extension InstructionRunner {
  private static let maxRebootAttempts = 5
  private static let rebootPollInterval: Duration = .seconds(2)
  /// The timeout for one query, including the login.
  ///
  /// A host that is shutting down may never respond.
  private static let queryTimeout: Duration = .seconds(15)
  private static let ownMachineError = Diagnostic(
    "cannot reboot the machine that helix-infra is running on",
    remedy: "reboot it manually, then run \(.resume)")

  /// Reboots the host and waits until it responds with a new boot ID.
  func reboot(_ reboot: Reboot) async throws {
    guard !context.shells.runsLocally(host) else { throw Self.ownMachineError }
    let end = min(context.clock.now + .seconds(reboot.timeout), deadline)
    let (answer, before) = try await requestReboot()
    guard answer != "refused" else { throw Self.ownMachineError }
    guard answer != "done" else { return }
    await note("rebooting, boot ID was \(before)")
    var last = "the host still reports the old boot ID"
    while context.clock.now < end {
      do {
        let boot = try await readBootID(until: end)
        if boot != before, !boot.isEmpty {
          return await note("host is back online, boot ID \(boot)")
        }
        last = "the host still reports the old boot ID"
      } catch {
        // The host is expected to be unreachable while it shuts down and boots.
        try Task.checkCancellation()
        if context.shells.isPermanentFailure(error) { throw error }
        last = (error as? Diagnostic)?.summary ?? "the host is unreachable"
      }
      try await context.clock.sleep(
        for: max(.zero, min(Self.rebootPollInterval, end - context.clock.now)))
    }
    throw Diagnostic(
      "timed out after \(reboot.timeout) s waiting for the host to reboot", reason: last,
      remedy: "check the host's console; when it is up, run \(.resume)")
  }

  /// Requests the reboot, at most once for each step and run.
  ///
  /// - Returns: the words that Scripts/reboot-once.sh prints.
  private func requestReboot() async throws -> (answer: String, bootID: String) {
    let script = renderScript(
      .rebootOnce(
        name: slug(step.id.description), runId: context.run.id, ownBoot: LocalProcess.bootID ?? ""))
    let command = Command.script(
      ShellScript(script, .stopsOnFailure, fence: fenceCheckScript), .change, become: become,
      timeout: max(.seconds(1), min(.seconds(30), remainingTime)))
    var left = Self.maxRebootAttempts
    while true {
      do {
        return try parseRebootRequest(try await execute(command))
      } catch {
        // The reboot may have cut off the output. A retry reports whether the host has already rebooted.
        try Task.checkCancellation()
        left -= 1
        guard !isNonRetryable(error), left > 0, remainingTime > Self.rebootPollInterval else {
          throw error
        }
        try await context.clock.sleep(for: Self.rebootPollInterval)
      }
    }
  }

  private func parseRebootRequest(_ output: CommandOutput) throws -> (
    answer: String, bootID: String
  ) {
    let words =
      plainLines(output.output).last { $0.hasPrefix("helix-reboot") }?
      .split(separator: " ").map(String.init) ?? []
    guard output.status == 0, words.count == 3 else {
      throw failure(
        "failed to request the reboot", output, shownLines: output.output + output.errors)
    }
    return (words[1], words[2])
  }

  private func readBootID(until end: Duration) async throws -> String {
    let limit = max(.seconds(1), min(Self.queryTimeout, end - context.clock.now))
    let command = Command.script(
      ShellScript("cat \(HostPaths.bootID)", .stopsOnFailure), .query, become: become,
      timeout: limit)
    // Allow twice the query timeout, because a failed query is retried on a new connection, which can be slow.
    return try await withTimeout(limit * 2, clock: context.clock) {
      plainLines(try await execute(command).output).last ?? ""
    }
  }
}
