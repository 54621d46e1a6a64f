import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("the power-off timer of a drill under systemd", .long)
  struct DrillPowerOffTests {
    @Test("a renewal postpones the timer, which survives a reboot and powers the machine off")
    func powersOff() throws {
      let lab = try Lab.acquire()
      try lab.install(["master-1"])
      let source = "Sources/Application/HelixFailover/Scripts/drill-timer.sh"
      let script = try String(contentsOf: repository.appending(path: source), encoding: .utf8)
      let timer = "helix-drill-poweroff.timer"
      func deadline(after action: String) throws -> String {
        let result = try lab.shell("master-1", "action=\(action) directory=/etc/drill\n\(script)")
        try #require(result.status == 0, "\(result.all)")
        return try lab.shell("master-1", "systemctl show -p NextElapseUSecMonotonic \(timer)")
          .output
      }
      let first = try deadline(after: "install")
      let renewed = try deadline(after: "renew")
      #expect(renewed != first && !renewed.contains("infinity"), "\(first)\(renewed)")

      try lab.control("reboot", "master-1")
      try #require(try lab.shell("master-1", "systemctl is-active \(timer)").status == 0)
      _ = try lab.shell(
        "master-1",
        #"sed -i 's/=1h$/=1s\nAccuracySec=1s/' /etc/systemd/system/\#(timer) && systemctl daemon-reload"#
      )
      func isOff() throws -> Bool {
        let lines: [String] = try lab.control("status").output.components(separatedBy: "\n")
        return lines.contains { $0.hasPrefix("master-1 ") && $0.contains(" off ") }
      }
      for _ in 0..<120 {
        if try isOff() { return }
        Thread.sleep(forTimeInterval: 1)
      }
      Issue.record("the machine is still running")
    }
  }
}
