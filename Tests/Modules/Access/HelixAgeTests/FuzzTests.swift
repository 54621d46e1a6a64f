import FuzzTargets
import HelixAge
import Synchronization
import Testing

/// Short fuzz runs.
///
/// Use scripts/fuzz-secrets for longer runs that also measure resource use.
@Suite("mutated age files")
struct FuzzTests {
  @Test("parses or rejects mutated files without crashing", arguments: FuzzTarget.age.map(\.name))
  func survivesMutatedFiles(name: String) throws {
    try FuzzRun(target(name), seed: 42).read(0..<3000)
  }

  @Test("the fuzzer generates the same inputs for the same seed")
  func generatesDeterministicInputs() throws {
    let (one, two) = (
      try FuzzRun(target("age-header"), seed: 1), try FuzzRun(target("age-header"), seed: 1)
    )
    #expect((0..<50).map(one.input) == (0..<50).map(two.input))
    #expect((0..<50).map(one.input) != (50..<100).map(one.input))
  }

  @Test("mutated files reach every stage of decryption")
  func stageCoverage() throws {
    let run = try FuzzRun(target("age-header"), seed: 3)
    let identities = try keys.identities("classic.txt")
    var outcomes: Set<String> = []
    for number in 0..<3000 {
      do throws(AgeProblem) {
        _ = try AgeFile.decrypt(run.input(number), with: identities)
        outcomes.insert("opened")
      } catch {
        outcomes.insert("\(error)".prefix { $0.isLetter }.description)
      }
    }
    #expect(outcomes == ["opened", "header", "hmac", "noMatch", "payload", "armor"])
  }

  @Test("the fuzzer detects inputs that make a parser use too much memory or time")
  func detectsExcessiveResourceUse() throws {
    let run = try FuzzRun(target("age-header"), seed: 1)
    let started = Mutex<[Int]>([])
    let finding = try #require(throws: FuzzRun.Finding.self) {
      try run.measure(0..<3, meter: ExcessiveGrowthMeter()) { number in
        started.withLock { $0.append(number) }
      }
    }
    #expect(finding.description.hasPrefix("age-header input 0, "))
    #expect(started.withLock { $0 } == [0, 1, 2])
    let watchdog = Watchdog(timeout: .zero)
    watchdog.started(7)
    #expect(watchdog.timedOutInput == 7)
  }

  private struct ExcessiveGrowthMeter: GrowthMeter {
    func growth(_ work: () -> Void) -> Int {
      work()
      return 1 << 30
    }
  }

  private func target(_ name: String) throws -> FuzzTarget {
    try #require(FuzzTarget.age.first { $0.name == name })
  }
}
