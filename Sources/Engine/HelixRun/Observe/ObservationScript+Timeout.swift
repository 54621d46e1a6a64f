import HelixModel
import HelixPlan

extension ObservationScript {
  /// The start of the lines that `helix_fact_started` prints to stderr.
  static let progressPrefix = "helix-fact "

  /// Returns an error that names the slowest fact, given the stderr of a script that timed out; nil if no fact started.
  ///
  /// The facts share the timeout, so the slowest one is not always the one that was interrupted.
  func timeoutError(after timeout: Duration, errors: String) -> Diagnostic? {
    let starts = plainLines(errors).compactMap(start)
    guard let first = starts.first else { return nil }
    let ends = starts.dropFirst().map(\.time) + [first.time + timeout.seconds]
    let durations = zip(starts, ends).map { (request: $0.request, seconds: $1 - $0.time) }
    guard let slowest = durations.max(by: { $0.seconds < $1.seconds }) else { return nil }
    var error = Diagnostic(
      "timed out after \(DurationText(timeout).inSeconds) reading \(name(of: slowest.request))",
      reason: "the host responded, but did not return all its facts in time",
      remedy: "check the host's load, disks and network mounts, then run \(.resume)")
    error.kind = HostFailure.slow
    return error
  }

  private func start(in line: String) -> (request: FactRequest, time: Double)? {
    let cells = line.split(separator: " ")
    guard line.hasPrefix(Self.progressPrefix), cells.count == 3, let number = Int(cells[1]),
      requests.indices.contains(number), let time = Double(cells[2])
    else { return nil }
    return (requests[number], time)
  }

  private func name(of request: FactRequest) -> String {
    let size = requests.count { $0.batchScript != nil && $0.batchScript == request.batchScript }
    return "the fact \(request.id)" + (size > 1 ? " and \(size - 1) more of its type" : "")
  }
}
