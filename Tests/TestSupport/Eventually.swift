import Foundation

/// How often to look, and how long to wait in between: minutes in all, for machines under load.
private let tries = 12_000
private let pause = 0.02

/// Whether something that others bring about comes to be so; a cancelled test waits no longer.
package func eventually(_ isSo: () async throws -> Bool) async rethrows -> Bool {
  for _ in 0..<tries where !Task.isCancelled {
    if try await isSo() { return true }
    try? await Task.sleep(for: .seconds(pause))
  }
  return false
}

/// The same for tests that are not asynchronous: their thread waits.
///
/// A look that starts programs takes the processor from what it waits for, so a longer pause follows it.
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
