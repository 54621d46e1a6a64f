import Foundation

/// The maximum number of polls; the total wait is several minutes, to allow for machines under load.
private let maxPolls = 12_000
private let pollInterval = 0.02

/// Polls until the condition is true; returns false after a timeout or cancellation.
package func eventually(_ condition: () async throws -> Bool) async rethrows -> Bool {
  for _ in 0..<maxPolls where !Task.isCancelled {
    if try await condition() { return true }
    try? await Task.sleep(for: .seconds(pollInterval))
  }
  return false
}

/// Blocks the thread until the condition is true; returns false after a timeout.
///
/// If the condition is slow to evaluate, for example because it starts processes, the poll interval increases. This
/// leaves CPU time for the operation under test.
package func pollBlocking(until condition: () throws -> Bool) rethrows -> Bool {
  var left = Double(maxPolls) * pollInterval
  while left > 0 {
    let start = ContinuousClock.now
    if try condition() { return true }
    let rest = min(max(pollInterval, 2 * ((ContinuousClock.now - start) / .seconds(1))), 0.5)
    Thread.sleep(forTimeInterval: rest)
    left -= rest
  }
  return false
}
