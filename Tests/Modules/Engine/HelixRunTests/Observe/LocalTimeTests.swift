import HelixModel
import HelixPlan
import Synchronization
import Testing

@testable import HelixRun

@Suite("the local machine's time in gathered facts")
struct LocalTimeTests {
  /// A clock that advances by 35 seconds whenever its wall time is read.
  private final class SlowClock: RunClock {
    private let seconds = Mutex<Int64>(1000 - 35)
    let now = Duration.zero

    var wallTime: Int64 {
      seconds.withLock { seconds in
        seconds += 35
        return seconds * 1000
      }
    }

    func sleep(for duration: Duration) async throws { try await Task.sleep(for: duration) }
  }

  @Test(
    "a fact that uses HELIX_NOW also records the local machine's time when the response arrives")
  func interval() async throws {
    let observer = Observer(
      shells: HostShells(
        hosts: [host("web-1")], remote: ScriptedProvider([SpyShell("web-1")]),
        local: ScriptedShell(.controller)),
      key: SecretValue("key"), clock: SlowClock(), events: EventLog())
    let observation = try await observer.observe([
      "web-1": [
        FactRequest(id: "clock", command: "echo ${\(FactPrelude.nowVariable)}"),
        FactRequest(id: "other", command: "echo 1"),
      ]
    ])
    #expect(observation.answer("clock", on: "web-1")?.output == "1000\n1035\n")
    #expect(observation.answer("other", on: "web-1")?.output == "1\n")
  }
}
