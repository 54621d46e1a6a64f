import HelixModel
import HelixPlan

/// The scripts that start and monitor a background step.
///
/// The step's state is stored in a record directory on the host.
struct LaunchScripts {
  /// The name of the record directory: the sanitized step ID (slug), followed by a digest of the step and its script.
  ///
  /// Running steps are looked up by slug alone, so they are found even if the script has changed. Results are looked up
  /// by the whole key, so a result applies only to the script that produced it.
  var key: String
  let launch: BackgroundScript
  /// Whether this run has waited for an earlier launch of the step, which may have done the work.
  ///
  /// If true, the script receives `helix_waited_for_earlier_launch=true`. This flag does not affect `key`.
  var hasWaitedForEarlierLaunch = false
  private let step: StepID
  private let run: RunIdentity

  init(_ launch: BackgroundScript, of step: StepID, run: RunIdentity) {
    self.launch = launch
    self.step = step
    self.run = run
    key = "\(slug(step.description))-\(shortDigest("\(step)\n\(launch.script)"))"
  }

  /// The systemd unit that the step runs in.
  var unit: String { "helix-step-\(key)" }

  /// The directory of the record.
  var directory: String { "\(HostPaths.state)/steps/\(key)" }

  /// A script that prints the step's state, first starting the step unless it is running or has a reusable result.
  var beginScript: String {
    let runner = renderScript(.stepRunner(step: directory, timeout: launch.timeout))
    let waited = hasWaitedForEarlierLaunch ? "helix_waited_for_earlier_launch=true\n" : ""
    return renderScript(
      .stepBegin(
        stepId: step.description, runId: run.id, runOwner: run.userAndHost,
        keepsResult: launch.keepsResult, timeout: launch.timeout,
        script: "\(ShellScript.environmentSetup)\nset -eu\n\(waited)\(launch.script)",
        runner: runner, stepRecord: recordLibrary))
  }

  /// Returns a read-only script that waits up to `seconds` for the step to finish, then prints its state.
  func attachScript(waiting seconds: Int) -> String {
    renderScript(.stepAttach(seconds: seconds, stepRecord: recordLibrary))
  }

  /// A script that marks the step's result as acknowledged, so that later runs do not reuse it.
  var acknowledgeScript: String { ": >\(shellQuoted("\(directory)/acknowledged"))" }

  private var recordLibrary: ScriptLibrary {
    ScriptLibrary(.stepRecord(key: key))
  }
}

/// The state of a background step on a host.
struct LaunchState: Hashable {
  enum Phase: String {
    /// The current request has just started the step.
    case begun
    /// The step was launched, but its script has not reported its start yet.
    case starting
    case running
    case finished
    /// The host rebooted before the step finished.
    case rebooted
    /// The step is not running and recorded no exit status.
    case vanished
    case none
  }

  let phase: Phase
  /// The exit status, if the step has finished.
  let status: Int?
  /// Seconds since the step started, or since it finished.
  let age: Int
  let runID: String
  let runOwner: String
  /// The last lines of the step's output.
  let lines: [String]
  /// The record key of an earlier launch of this step with a different script, if one was found.
  let earlierKey: String?

  /// Parses the output of `beginScript` or `attachScript`; nil if it is invalid.
  init?(_ output: String) {
    let lines = plainLines(output)
    guard
      let first = lines.firstIndex(where: { $0.hasPrefix("helix-step ") }),
      case let words = lines[first].split(separator: " ", maxSplits: 5).map(String.init),
      words.count > 3, let phase = Phase(rawValue: words[1])
    else { return nil }
    self.phase = phase
    earlierKey = lines[..<first].last { $0.hasPrefix("helix-earlier ") }?
      .split(separator: " ").last.map(String.init)
    status = Int(words[2])
    age = Int(words[3]) ?? 0
    runID = words.count > 4 ? words[4] : ""
    runOwner = words.count > 5 ? words[5] : "unknown user"
    // Drop an incomplete last line unless the script exited normally. The line could end with part of a secret.
    let hasExited = phase == .finished && status != 124 && status != 137
    self.lines = Array((hasExited ? lines : plainLines(output.completeLines)).dropFirst(first + 1))
  }
}
