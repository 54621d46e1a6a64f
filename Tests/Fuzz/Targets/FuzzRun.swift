import Foundation
import Synchronization

/// Runs a parser on mutated inputs and monitors its resource use.
package struct FuzzRun: Sendable {
  /// A parser defect and the input that triggers it.
  package struct Finding: Error, CustomStringConvertible {
    package let description: String
  }

  /// The fixed part of the memory growth limit.
  ///
  /// The limit for an input is this allowance plus ten times the input's size.
  static let memoryAllowance = 66 << 20
  private static let batchSize = 64

  private let target: FuzzTarget
  private let mutator: Mutator

  package init(_ target: FuzzTarget, seed: UInt64) throws {
    self.target = target
    mutator = Mutator(corpus: try target.corpus(), dictionary: target.dictionary, seed: seed)
  }

  /// Parses inputs without measuring memory, for tests that run in parallel.
  package func read(_ numbers: Range<Int>) {
    for number in numbers { target.read(mutator.input(number)) }
  }

  /// Parses inputs and measures memory growth, calling `started` before each input.
  ///
  /// - Throws: a `Finding`.
  package func measure(
    _ numbers: Range<Int>, meter: some GrowthMeter = MemoryMeter(),
    started: @escaping @Sendable (Int) -> Void
  ) throws(Finding) {
    for start in stride(from: numbers.lowerBound, to: numbers.upperBound, by: Self.batchSize) {
      let part = start..<min(start + Self.batchSize, numbers.upperBound)
      let inputs = part.map { mutator.input($0) }
      let growth = meter.growth {
        for (number, input) in zip(part, inputs) {
          started(number)
          target.read(input)
        }
      }
      // Measure inputs individually only if the batch exceeds the limit.
      if growth > Self.memoryAllowance { try measureEach(part, inputs, meter) }
    }
  }

  private func measureEach(
    _ part: Range<Int>, _ inputs: [[UInt8]], _ meter: some GrowthMeter
  ) throws(Finding) {
    for (number, input) in zip(part, inputs) {
      let growth = meter.growth { target.read(input) }
      guard growth > Self.memoryAllowance + 10 * input.count else { continue }
      throw Finding(
        description: "\(target.name) input \(number), \(input.count) bytes, takes"
          + " \(growth >> 20) MiB")
    }
  }

  /// Returns the input with the given number, to reproduce a finding.
  package func input(_ number: Int) -> [UInt8] { mutator.input(number) }
}

/// Detects an input that makes a parser hang.
package final class Watchdog: Sendable {
  /// The default timeout per input.
  ///
  /// It is thousands of times the normal parse time, to avoid false positives on a busy machine.
  package static let defaultTimeout = Duration.seconds(20)

  private let timeout: Duration
  private let progress = Mutex((number: 0, since: ContinuousClock.now))
  private let hasEnded = Atomic(false)

  package init(timeout: Duration = defaultTimeout) { self.timeout = timeout }

  package func started(_ number: Int) {
    progress.withLock { $0 = (number, .now) }
  }

  /// Marks the run as finished.
  package func end() { hasEnded.store(true, ordering: .relaxed) }
  package var isFinished: Bool { hasEnded.load(ordering: .relaxed) }

  /// The number of the input that exceeded the timeout, if any.
  package var timedOutInput: Int? {
    progress.withLock { $0.since.duration(to: .now) > timeout ? $0.number : nil }
  }
}
