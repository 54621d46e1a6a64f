@testable import HelixFailover
import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("the power-off timer of a drill")
struct DrillTimerTests {
  @Test("a failover detects the drill's machines before any of them has a timer")
  func marksFirst() throws {
    let root = try ScratchFolder()
    func status(_ script: String) throws -> Int32 {
      let scratch = script.replacing("/etc/", with: "\(root.path)/")
      return try run(script: "systemctl() { return 1; }\n\(scratch)").status
    }
    let detection = DrillFirewall.isInstalledFact.request.command
    #expect(try status(detection) == 1)
    // The first write of a unit fails, because the scratch directory has no systemd directory.
    #expect(try status(DrillTimer.script("install")) != 0)
    #expect(try status(detection) == 0)
    let timers = DrillTimer.all(servers: ["server"], agents: ["agent"])
    #expect(timers[1].dependencies.targets(.succeeded) == [timers[0].address])
  }

  @Test("keeps renewing while a machine is unreachable, until the drill ends")
  func renewsAfterFailures() async {
    let (attempts, sink) = AsyncStream<Int>.makeStream()
    let renewal = DrillTimer.startRenewing(every: .milliseconds(1)) {
      sink.yield(1)
      throw Diagnostic("the machine is rebooting")
    }
    let end = Task {
      _ = await renewal.result
      sink.finish()
    }
    var count = 0
    for await attempt in attempts {
      count += attempt
      if count == 3 { renewal.cancel() }
    }
    await end.value
    #expect(count >= 3)
  }
}
