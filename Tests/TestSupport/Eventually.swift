import Foundation

/// The maximum number of polls; the total wait is several minutes, to allow for machines under load.
private let tries = 12_000
private let pause = 0.02

/// Polls until the condition is true; returns false after a timeout or cancellation.
package func eventually(_ isSo: () async throws -> Bool) async rethrows -> Bool {
  for _ in 0..<tries where !Task.isCancelled {
    if try await isSo() { return true }
    try? await Task.sleep(for: .seconds(pause))
  }
  return false
}

/// Blocks the thread until the condition is true; returns false after a timeout.
///
/// A slow check, such as one that starts processes, gets a longer pause so that it does not starve the awaited work.
package func waited(until isSo: () throws -> Bool) rethrows -> Bool {
  var left = Double(tries) * pause
  while left > 0 {
    let begun = ContinuousClock.now
    if try isSo() { return true }
    let rest = min(max(pause, 2 * ((ContinuousClock.now - begun) / .seconds(1))), 0.5)
    Thread.sleep(forTimeInterval: rest)
    left -= rest
  }
  return false
}
