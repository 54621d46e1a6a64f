import HelixModel
import HelixPlan

/// A systemd timer that rolls a change back unless a new connection to the host succeeds.
struct RollbackTimer {
  /// The action that a rollback performs after restoring the files.
  enum Rollback {
    /// Runs systemctl commands, such as `restart` or `disable --now`, on a unit.
    case unit(String, commands: [String])
    /// Restores a kernel parameter by writing `value` to its file in /proc/sys.
    case parameter(file: String, value: String)
  }

  /// A path, and the directory that holds its former content.
  struct Backup {
    let path: String
    let directory: String
  }

  /// The directory of the timer's script and state.
  let directory: String
  private let library: ScriptLibrary
  /// Seconds until the rollback.
  private let rollbackDelaySeconds = 90

  /// Creates a timer whose unit and directory names end in `suffix`.
  ///
  /// Timers with different suffixes can run at the same time.
  init(suffix: String = "") {
    directory = "/var/lib/helix-infra/way-back\(suffix)"
    library = ScriptLibrary(
      .guardTimer(timerDirectory: directory, timerUnit: "helix-way-back\(suffix)"))
  }

  /// Returns a script that backs up a file and starts the timer; it does nothing without systemd.
  func startScript(toRestore path: String) -> String {
    let backup = Backup(path: path, directory: "\(directory)/written")
    return renderScript(
      .guardFile(
        path: path, backup: backup.directory, seconds: rollbackDelaySeconds,
        rollback: rollbackScript([backup], nil), guardTimer: library))
  }

  /// Returns a script that starts the timer and then runs another script.
  func startScript(before change: String, _ backups: [Backup], _ rollback: Rollback) -> String {
    renderScript(
      .guardChange(
        seconds: rollbackDelaySeconds, change: change, rollback: rollbackScript(backups, rollback),
        rolledBack: BackgroundScript.rolledBackStatus, guardTimer: library))
  }

  /// Logs in over a new connection and stops the timer; fails if the timer has rolled the change back.
  ///
  /// If `isOptional` is true, a missing timer is accepted. Hosts without systemd have no timer.
  func confirmationInstructions(on host: HostName, isOptional: Bool = false) -> [Instruction] {
    [
      .wait(
        Wait(
          "\(host) accepts a new SSH connection", script: "true",
          timeout: rollbackDelaySeconds + 210,
          isOnNewConnection: true)),
      .launch(
        BackgroundScript(
          "confirm the change and cancel the rollback timer on \(host)",
          script: renderScript(
            .guardConfirm(
              isOptional: isOptional, rolledBack: BackgroundScript.rolledBackStatus,
              guardTimer: library)),
          timeout: 120,
          failures: [
            BackgroundScript.rolledBackStatus: Diagnostic(
              "the change blocked SSH access to \(host) and was rolled back",
              reason: "no new SSH connection succeeded within \(rollbackDelaySeconds) s",
              remedy:
                "check how the change affects the SSH port and the host's address, then run"
                + " \(.resume)"
            )
          ])),
    ]
  }

  private func rollbackScript(_ backups: [Backup], _ rollback: Rollback?) -> String {
    var (unit, commands, parameter, value) = ("", [String](), "", "")
    switch rollback {
    case .unit(let name, let lines): (unit, commands) = (name, lines)
    case .parameter(let file, let text): (parameter, value) = (file, text)
    case nil: break
    }
    let script = renderScript(
      .guardRollback(
        arguments: backups.flatMap { [$0.directory, $0.path] }, unit: unit,
        commands: commands.joined(separator: "\n"), parameter: parameter, value: value,
        guardTimer: library))
    return "#!/bin/sh\n# Takes back what has cut this host off; \(GeneratedFile.marker)\n\(script)"
  }
}
