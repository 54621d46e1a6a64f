import HelixModel
import HelixPlan

/// The scripts of a reboot that happens once, even when requested again.
struct RebootScripts {
  let step: StepID
  let run: RunIdentity

  /// The word before what the script says.
  static let mark = "helix-reboot"

  private var record: String { "\(HostPaths.state)/reboots/\(slug(step.description))" }

  /// Orders the reboot unless this run has done so for this step and the host has come up since;
  /// says which, and from which boot.
  ///
  /// The order is carried out a moment later, so that the answer still gets through.
  var order: String {
    """
    \(HostPaths.uptimeScript)
    \(HostPaths.keeping)
    record=\(record)
    owner= before=
    [ ! -s "$record" ] || read -r owner before <"$record" || :
    if [ "$owner" = \(shellQuoted(run.id)) ] && [ "$before" != "$boot" ]; then
    echo "\(Self.mark) done $before"
    exit 0
    fi
    umask 077
    mkdir -p "${record%/*}"
    helix_keep "$record" \(shellQuoted(run.id))" $boot"
    echo "\(Self.mark) ordered $boot"
    \(Self.command)
    """
  }

  /// Reboots a moment after the shell has ended.
  static let command = """
    if [ -d /run/systemd/system ] && command -v systemd-run >/dev/null; then
    systemd-run --quiet --collect --no-block /bin/sh -c 'sleep 1; systemctl reboot'
    else
    setsid /bin/sh -c 'sleep 1; reboot' </dev/null >/dev/null 2>&1 &
    fi
    """

  /// Says which boot the host is in; changes nothing.
  static let ask = "cat \(HostPaths.bootID)"
}

extension InstructionRunner {
  private static let attempts = 5
  private static let interval: Duration = .seconds(2)
  /// What one asking may take, login included; a host on its way down may leave it without an answer.
  private static let longestAsking: Duration = .seconds(15)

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

  /// - Returns: the boot that is to end; nil when that has happened already.
  private func order() async throws -> String? {
    let scripts = RebootScripts(step: step.id, run: context.run)
    let command = Command.script(
      ShellScript(scripts.order, .stopsOnFailure, fence: fence), .change, become: become,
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
      plainLines(output.output).last { $0.hasPrefix(RebootScripts.mark) }?
      .split(separator: " ").map(String.init) ?? []
    guard output.status == 0, words.count == 3 else {
      throw failure(
        "could not order the reboot", output, shownLines: output.output + output.errors)
    }
    return words[1] == "done" ? nil : words[2]
  }

  private func boot(until end: Duration) async throws -> String {
    let limit = max(.seconds(1), min(Self.longestAsking, end - context.clock.now))
    let command = Command.script(
      ShellScript(RebootScripts.ask, .stopsOnFailure), .query, become: become, timeout: limit)
    // A question is asked again on a new connection, which may take longer than the question.
    return try await withTimeout(limit * 2, clock: context.clock) {
      plainLines(try await execute(command).output).last ?? ""
    }
  }
}
