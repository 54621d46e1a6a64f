import HelixModel
import HelixPlan

extension InstructionRunner {
  private static let attempts = 5
  private static let interval: Duration = .seconds(2)
  /// The timeout of one query, including the login; a host that is shutting down may never respond.
  private static let queryTimeout: Duration = .seconds(15)

  /// Reboots the host and waits until it answers from another boot.
  func reboot(_ reboot: Reboot) async throws {
    guard !context.shells.isHere(host) else {
      throw Diagnostic(
        "this would reboot the machine that helix-infra runs on",
        remedy: "reboot it by hand, then run apply again")
    }
    let end = min(context.clock.now + .seconds(reboot.timeout), deadline)
    guard let before = try await order() else { return }
    await note("rebooting, boot ID was \(before)")
    var last = "it still answers with the same boot ID"
    while context.clock.now < end {
      do {
        let boot = try await boot(until: end)
        if boot != before, !boot.isEmpty { return await note("answers again, boot ID \(boot)") }
        last = "it still answers with the same boot ID"
      } catch {
        // On its way down and up it cannot be talked to; that is no failure.
        try Task.checkCancellation()
        if context.shells.isPermanentFailure(error) { throw error }
        last = (error as? Diagnostic)?.summary ?? "it does not answer"
      }
      try await context.clock.sleep(for: max(.zero, min(Self.interval, end - context.clock.now)))
    }
    throw Diagnostic(
      "the host did not come back from its reboot within \(reboot.timeout) s", reason: last,
      remedy: "look at its console; when it is up, run apply again")
  }

  /// Orders the reboot, at most once for each step and run.
  ///
  /// - Returns: the current boot ID; nil if the host has already rebooted.
  private func order() async throws -> String? {
    let script = renderScript(
      PackageResources.reboot_once_sh,
      ["name": slug(step.id.description), "run_id": context.run.id],
      using: [.bootClock, .atomicWrite])
    let command = Command.script(
      ShellScript(script, .stopsOnFailure, fence: fence), .change, become: become,
      timeout: max(.seconds(1), min(.seconds(30), remaining)))
    var left = Self.attempts
    while true {
      do {
        return try ordered(try await execute(command))
      } catch {
        // The answer may have been lost with the host: asked again, it tells what it has done.
        try Task.checkCancellation()
        left -= 1
        guard !isFinal(error), left > 0, remaining > Self.interval else { throw error }
        try await context.clock.sleep(for: Self.interval)
      }
    }
  }

  private func ordered(_ output: CommandOutput) throws -> String? {
    let words =
      plainLines(output.output).last { $0.hasPrefix("helix-reboot") }?
      .split(separator: " ").map(String.init) ?? []
    guard output.status == 0, words.count == 3 else {
      throw failure(
        "could not order the reboot", output, shownLines: output.output + output.errors)
    }
    return words[1] == "done" ? nil : words[2]
  }

  private func boot(until end: Duration) async throws -> String {
    let limit = max(.seconds(1), min(Self.queryTimeout, end - context.clock.now))
    let command = Command.script(
      ShellScript("cat \(HostPaths.bootID)", .stopsOnFailure), .query, become: become,
      timeout: limit)
    // A question is asked again on a new connection, which may take longer than the question.
    return try await withTimeout(limit * 2, clock: context.clock) {
      plainLines(try await execute(command).output).last ?? ""
    }
  }
}
