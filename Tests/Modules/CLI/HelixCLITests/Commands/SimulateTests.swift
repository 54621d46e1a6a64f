import HelixModel
import HelixPlan
import HelixRun
import Testing

@testable import HelixApp
@testable import HelixCLI

@Suite("simulating a plan with injected faults")
struct SimulateTests {
  private func makeSimulationSetup() throws -> SimulationSetup {
    let steps = (1...3).map { number in
      let host = HostName("master-\(number)")
      return Step(
        StepID(ResourceAddress(host: host, kind: "k3s-service"), "restart"),
        title: "restart k3s on \(host)",
        host: host, instructions: [], quorumCost: .voter(host))
    }
    let seats = steps.compactMap(\.host).map { QuorumCheck.Server(host: $0, node: $0.rawValue) }
    let plan = Plan(
      changes: [], graph: try StepGraph(steps),
      quorum: QuorumCheck(servers: seats, script: "", timeoutSeconds: 60))
    return SimulationSetup(plan)
  }

  private func faultDiagnostic(_ fault: String) throws -> Diagnostic? {
    let setup = try makeSimulationSetup()
    do throws(Diagnostics) {
      _ = try FaultRequest.resolve(FaultRequest.read([fault]), in: setup)
      return nil
    } catch {
      return error.all.first
    }
  }

  @Test("rejects unknown hosts, steps and fault kinds, and suggests the nearest name")
  func rejectsUnknownNames() throws {
    #expect(try faultDiagnostic("kind=lost,host=master-22")?.remedy == "did you mean \"master-2\"?")
    #expect(try faultDiagnostic("kind=los,host=master-2")?.remedy == "did you mean \"lost\"?")
    #expect(
      try faultDiagnostic("kind=fail,step=master-2/k3s-service#restar")?.remedy
        == "did you mean \"master-2/k3s-service#restart\"?")
    #expect(
      try faultDiagnostic("kind=lost")?.summary == "--fault \"kind=lost\" does not specify a host")
    #expect(try faultDiagnostic("hots=x")?.summary == "invalid --fault \"hots=x\"")
    #expect(try faultDiagnostic("kind=broken,host=master-2") == nil)
    #expect(try faultDiagnostic("kind=voter-dies,host=master-1,step=master-2/*") == nil)
  }

  @Test("does not restart more servers after a restart fails")
  func failedRestart() throws {
    let setup = try makeSimulationSetup()
    let faults = try FaultRequest.resolve(
      FaultRequest.read(["kind=broken,step=master-1/*"]), in: setup)
    let report = SimulationBatch(setup: setup, faults: faults, parallelism: 10, seed: 1, runs: 1)
      .report
    let text = SimulationText(style: .plain, showsWorstRun: true).render(report)
    #expect(report.violations.isEmpty)
    #expect(text.contains("restart k3s on master-1 fails"))
    #expect(text.contains("stopping master-2 would leave 1, but quorum requires 2"))
    #expect(text.contains("master-2/k3s-service#restart  failed: "))
    #expect(
      SimulationText(style: .plain).render(report) == """
        Simulated 1 run of 3 steps with faults: 1 failed.
        In the worst case, 2 of 3 etcd members were up, so etcd kept quorum.
        No safety rule was violated: in every case, running apply again resumes the work. Use -v to show the worst run.

        """)
  }

  @Test("an etcd member recovers after a change that fails its health check is rolled back")
  func badChange() throws {
    let setup = try makeSimulationSetup()
    let faults = try FaultRequest.resolve(
      FaultRequest.read(["kind=bad-change,step=master-1/*"]), in: setup)
    let report = SimulationBatch(setup: setup, faults: faults, parallelism: 10, seed: 1, runs: 1)
      .report
    #expect(report.violations.isEmpty)
    #expect(
      report.story.moments.contains {
        $0.text == "the change fails its health check and is rolled back"
      })
    #expect(report.story.moments.contains { $0.text.hasPrefix("etcd on master-1 is up again") })
    #expect(report.story.ends.map(\.outcome) == ["failed", "done", "done"])
  }

  @Test("random runs with the same seed have the same result")
  func sameSeed() throws {
    let setup = try makeSimulationSetup()
    let report = {
      try SimulationBatch(setup: setup, faults: nil, parallelism: 10, seed: 7, runs: 50).report
        .jsonDocument()
    }
    #expect(try report() == report())
  }
}
