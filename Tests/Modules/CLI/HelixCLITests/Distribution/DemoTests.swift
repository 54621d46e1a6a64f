import Foundation
import TestSupport
import Testing

@Suite("the demo")
struct DemoTests {
  @Test(
    "plans the example from recorded facts and labels the facts as recorded",
    .enabled(
      if: FileManager.default.fileExists(atPath: builtProgram("recorded-plan")),
      "recorded-plan is only built with HELIX_DEVELOPMENT=1"))
  func recordedPlan() throws {
    let script = repository.appending(path: "scripts/demo-parts/recorded-plan").path
    let ran = try run(script, [builtProgram("recorded-plan")])
    #expect(ran.status == 0, "\(script) describes how to update the facts\n\(ran.all)")
    #expect(ran.errors.contains("RECORDED facts"))
    try expectRecorded(
      ran.output,
      at: repository.appending(path: "Tests/Modules/CLI/HelixCLITests/Fixtures/plans/example.txt"))
    // `plan` adds the estimate.
    let lines = ran.output.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
    #expect(lines.count + 1 <= 80 && lines.allSatisfy { $0.count <= 100 }, "\(ran.output)")
    for setting in [
      "image-gc-low-threshold=50", "servicelb",
      "secrets-encryption: true  # cannot be changed later",
      "etcd-snapshot-schedule-cron", "tls-san",
    ] {
      #expect(ran.output.contains(setting), "\(ran.output)")
    }
  }

  @Test("hides progress lines but keeps warnings and failures")
  func outputFilter() throws {
    let kept = """
      warning: master-1 has no snapshot
      master-1: warning: the disk is almost full
      master-1: restart k3s  failed after 3 s

      """
    let ran = try run(
      "bash", ["-c", ". scripts/demo-parts/output.sh && hide_progress"], in: repository,
      input: "master-1: install k3s  done after 2 s\n" + kept)
    #expect(ran.output == kept)
  }
}
