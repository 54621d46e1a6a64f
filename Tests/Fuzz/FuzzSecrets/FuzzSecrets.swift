import Foundation
import FuzzTargets
import Synchronization

/// Fuzzes the age and SOPS parsers; see scripts/fuzz-secrets for usage.
@main
struct FuzzSecrets {
  static func main() throws {
    var words = Array(CommandLine.arguments.dropFirst())
    if words.first == "--input" { return try printInput(Array(words.dropFirst())) }
    guard let count = words.first.flatMap({ Int($0) }), count > 0 else { usage() }
    words.removeFirst()
    let seed = words.first.flatMap { UInt64($0) } ?? 1
    if !words.isEmpty { words.removeFirst() }
    let targets = FuzzTarget.all.filter { words.isEmpty || words.contains($0.name) }
    guard !targets.isEmpty else { usage() }
    guard MemoryMeter().isSupported else { fail("memory cannot be measured here") }
    let share = (count + targets.count - 1) / targets.count
    for target in targets { try fuzz(target, share, seed: seed) }
    print("\(share * targets.count) inputs, seed \(seed): no crash, no hang, no memory to speak of")
  }

  private static func fuzz(_ target: FuzzTarget, _ count: Int, seed: UInt64) throws {
    let watchdog = Watchdog()
    let run = try FuzzRun(target, seed: seed)
    startWatchdogThread(watchdog, target.name, seed)
    CrashReporter.installHandlers("\(target.name) \(seed)")
    let start = ContinuousClock.now
    do {
      try run.measure(0..<count) { number in
        CrashReporter.number.store(number, ordering: .relaxed)
        watchdog.started(number)
      }
    } catch {
      fail("\(error); seed \(seed)")
    }
    watchdog.end()
    let seconds = start.duration(to: .now) / .seconds(1)
    print("\(target.name): \(count) inputs in \(String(format: "%.0f", seconds)) s")
  }

  private static func startWatchdogThread(_ watchdog: Watchdog, _ name: String, _ seed: UInt64) {
    Thread.detachNewThread {
      while !watchdog.isFinished {
        Thread.sleep(forTimeInterval: 1)
        if let number = watchdog.timedOutInput {
          fail("\(name) input \(number), seed \(seed), takes for ever")
        }
      }
    }
  }

  /// Writes one generated input to stdout, to reproduce a finding.
  private static func printInput(_ words: [String]) throws {
    guard words.count == 3, let target = FuzzTarget.all.first(where: { $0.name == words[0] }),
      let seed = UInt64(words[1]), let number = Int(words[2])
    else { usage() }
    FileHandle.standardOutput.write(Data(try FuzzRun(target, seed: seed).input(number)))
  }

  private static func fail(_ message: String) -> Never {
    FileHandle.standardError.write(Data("found: \(message)\n".utf8))
    exit(1)
  }

  private static func usage() -> Never {
    let names = FuzzTarget.all.map(\.name).joined(separator: "|")
    let message = "usage: fuzz-secrets COUNT [SEED [\(names)]...] | --input TARGET SEED NUMBER\n"
    FileHandle.standardError.write(Data(message.utf8))
    exit(64)
  }
}

/// Reports the current input when the process crashes.
private enum CrashReporter {
  static let number = Atomic<Int>(0)
  // Set once per target, before fuzzing starts. The signal handler only reads it.
  nonisolated(unsafe) private static var name: [UInt8] = []

  static func installHandlers(_ arguments: String) {
    name = Array("crash: fuzz-secrets --input \(arguments) ".utf8)
    for signal in [SIGILL, SIGTRAP, SIGSEGV, SIGBUS, SIGFPE, SIGABRT] {
      Foundation.signal(signal) { _ in
        CrashReporter.report()
        _exit(1)
      }
    }
  }

  private static func report() {
    _ = name.withUnsafeBytes { write(2, $0.baseAddress, $0.count) }
    var rest = number.load(ordering: .relaxed)
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 21) { digits in
      var index = 20
      digits[index] = 0x0a
      repeat {
        index -= 1
        digits[index] = UInt8(0x30 + rest % 10)
        rest /= 10
      } while rest > 0
      _ = write(2, digits.baseAddress?.advanced(by: index), 21 - index)
    }
  }
}
