import Foundation
@testable import HelixCLI
import HelixModel
@testable import HelixStatus
import ResourceTestSupport
import Testing

@Suite("status of nodes in a crash loop")
struct StatusCrashLoopTests {
  private let report: StatusReport

  init() throws {
    let folder = StatusCase.root.appending(path: "crash-loop")
    report = try StatusCase(folder: folder).report()
  }

  @Test("reports a crash loop with its fatal log line, whether the unit is starting or active")
  func problems() {
    let loops = report.problems.filter { $0.summary.hasPrefix("k3s is in a crash loop on ") }
    #expect(loops.map(\.severity) == [.error, .error])
    #expect(
      loops.map(\.reason) == [
        #"apiserver failed to start; last exit: level=fatal msg="apiserver exited: unknown plugin""#,
        #"last exit: level=fatal msg="something new""#,
      ])
    #expect(loops.first?.remedy?.text.contains("kube-apiserver-arg") == true)
    #expect(loops.last?.remedy == "check the logs: helix-infra logs worker-1")
  }

  @Test("shows a repeatedly crashing k3s service as 'crash loop', not as 'starting' or 'exited'")
  func rendersCrashLoopState() {
    let text = StatusText().render(report)
    let rows = text.split(separator: "\n").filter {
      $0.hasPrefix("  ") && $0.contains("crash loop")
    }
    #expect(rows.count == 2, "\(text)")
    #expect(!text.contains("starting") && !text.contains("exited unexpectedly"), "\(text)")
  }

  @Test("suggests apply --lost if one of five servers is down")
  func suggestsLostFlag() throws {
    let folder = StatusCase.root.appending(path: "one-of-five-down")
    let remedies = try StatusCase(folder: folder).report().problems.compactMap(\.remedy?.text)
    #expect(
      remedies.contains { $0.hasSuffix(": helix-infra apply --lost master-2") }, "\(remedies)")
  }

  @Test("suggests running du on the k3s data file system if the disk is full")
  func fullDisk() throws {
    let remedy = try #require(
      report.problems.first { $0.summary.hasPrefix("low disk") }?.remedy?.text)
    let script = shellQuoted("du -ahx -d 4 '/srv/k3s data' | sort -h | tail -n 20")
    #expect(remedy.hasSuffix(": helix-infra exec --become worker-1 -- \(script)"))
  }
}
