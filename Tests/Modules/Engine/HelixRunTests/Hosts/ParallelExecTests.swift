import HelixModel
import Synchronization
import Testing

@testable import HelixRun

@Suite("parallel execution on many hosts")
struct ParallelExecTests {
  private func run(
    _ shells: [ScriptedShell], on hosts: [HostName]? = nil, parallelism: Int = 10,
    clock: any RunClock = ManualClock(), stop: StopRequest = StopRequest()
  ) async -> [HostName: ParallelExec.Outcome] {
    let hosts = hosts ?? shells.map(\.host)
    let broadcast = ParallelExec(
      shells: HostShells(hosts: hosts.map { host($0) }, remote: ScriptedProvider(shells)),
      parallelism: parallelism, clock: clock)
    let answers = Mutex<[ParallelExec.Answer]>([])
    await broadcast.run(
      hosts.map { (host: $0, command: Command("uptime", become: .never)) }, stop: stop
    ) { answer in answers.withLock { $0.append(answer) } }
    return Dictionary(uniqueKeysWithValues: answers.withLock { $0 }.map { ($0.host, $0.outcome) })
  }

  @Test("returns each host's output or connection error")
  func answers() async {
    let shells = [
      ScriptedShell("web-1", [("uptime", { _ in CommandOutput(status: 0, output: "up\n") })]),
      ScriptedShell("web-2", [("uptime", { _ in CommandOutput(status: 3) })]),
    ]
    let outcomes = await run(shells, on: ["web-1", "web-2", "web-3"])
    #expect(outcomes["web-1"] == .ended(CommandOutput(status: 0, output: "up\n")))
    #expect(outcomes["web-2"] == .ended(CommandOutput(status: 3)))
    #expect(
      outcomes["web-3"]
        == .unreachable(
          Diagnostic(
            "cannot connect to web-3", reason: "no route to host",
            at: .host("web-3", address: "10.0.0.7"))))
    #expect(shells.flatMap(\.commands).map(\.effect) == [.change, .change])
  }

  @Test(
    "runs on every host within the parallelism limit", arguments: [1, 3, 40])
  func parallelismLimit(parallelism: Int) async {
    let gauge = ConcurrencyCounter()
    let shells = (1...25).map { number in
      ScriptedShell(
        HostName("web-\(number)"),
        [
          (
            "uptime",
            { _ in
              await gauge.simulateWork()
              return CommandOutput(status: 0)
            }
          )
        ])
    }
    #expect(await run(shells, parallelism: parallelism).count == 25)
    #expect(gauge.peak <= parallelism)
    #expect(gauge.peak > (parallelism == 1 ? 0 : 1))
  }

  @Test("Ctrl-C cancels unfinished commands and keeps completed results")
  func stopRequest() async {
    let clock = ManualClock()
    let waiting: ScriptedShell.Answer = { _ in
      try await clock.sleep(for: .seconds(60))
      return CommandOutput(status: 0)
    }
    let shells = [
      ScriptedShell("web-1", [("uptime", { _ in CommandOutput(status: 0) })]),
      ScriptedShell("web-2", [("uptime", waiting)]),
      ScriptedShell("web-3", [("uptime", waiting)]),
      ScriptedShell("web-4", []),
    ]
    let stop = StopRequest()
    async let outcomes = run(shells, parallelism: 2, clock: clock, stop: stop)
    await clock.waitForSleepers(2)
    stop.request()
    #expect(await outcomes == ["web-1": .ended(CommandOutput(status: 0))])
    #expect(shells[3].commands.isEmpty)
  }
}
