@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("kubelet startup checks after a restart")
struct KubeletStartTests {
  /// Runs the restart script and returns its exit status.
  ///
  /// k3s starts at second 0. The API returns each lease renewal time in order, and then keeps returning the last time.
  /// After a rollback, the kubelet is healthy.
  private func restartExitStatus(renewals: [Int], ready: String, year: Int = 2001) throws -> Int32 {
    let scenario = try RestartScenario(before: RestartScenario.healthyConditions)
    for restart in 1...2 {
      try scenario.setAPIState(RestartScenario.healthyConditions, afterRestart: restart)
    }
    let times = renewals.map { "\(year)-01-01T00:00:0\($0).500000Z\n" }
    try scenario.host.write(times.joined(), to: "renewals")
    try scenario.host.program(
      "k3s",
      """
      if grep -q new "$ROOT/\(RestartScenario.config)"; then
        case "$*" in
        *'get lease '*) head -n 1 "$ROOT/renewals"; sed -i '1{$!d}' "$ROOT/renewals"; exit ;;
        *lastHeartbeatTime*) echo \(ready); exit ;;
        esac
      fi
      \(try scenario.host.read("usr/local/bin/k3s"))
      """)
    return try scenario.applyConfigChange().status
  }

  @Test(
    "the kubelet counts as started after two lease renewals, or after one and a new Ready status",
    arguments: [
      ([1], "True 2001-01-01T00:00:01Z"), ([1, 1, 9], "True 2000-12-31T23:58:00Z"),
      ([1, 9], "False 2001-01-01T00:00:01Z"),
    ])
  func acceptsStartedKubelet(renewals: [Int], ready: String) throws {
    #expect(try restartExitStatus(renewals: renewals, ready: ready) == 0)
  }

  @Test("requires repeated lease renewals after the clock was set back", arguments: [2, 3])
  func clockSetBack(count: Int) throws {
    let status = try restartExitStatus(
      renewals: Array(1...count), ready: "True 2000-01-01T00:00:01Z", year: 2000)
    #expect(status == (count == 3 ? 0 : 81))
  }

  @Test(
    "rolls back if the kubelet exits after its first renewal, or never renews its lease",
    arguments: [
      ([1], "True 2000-12-31T23:58:00Z"), ([0, 1], "True 2001-01-01T00:00:00Z"),
      ([1], "False 2001-01-01T00:00:01Z"), ([0], "True 2001-01-01T00:00:01Z"),
    ])
  func rollsBackExitedKubelet(renewals: [Int], ready: String) throws {
    #expect(try restartExitStatus(renewals: renewals, ready: ready) == 81)
  }

  /// Returns the simulated seconds from a restart to its commit, for a kubelet that reports no new status.
  private func secondsUntilCommit(secondRenewal: Int, watch: Int = 0, unreadyAt: Int = -1) throws
    -> Int
  {
    let scenario = try RestartScenario()
    try scenario.setAPIState(RestartScenario.healthyConditions + RestartScenario.readyPod)
    try scenario.host.program(
      "sleep", #"read -r now _ <"$ROOT/uptime"; echo "$((${now%.*} + 5)).00 0" >"$ROOT/uptime""#)
    try scenario.intercept(
      "k3s",
      """
      case "$*" in
      *'get lease '*) echo "2200-01-01T00:00:0$((age >= \(secondRenewal))).000000Z"; exit ;;
      *lastHeartbeatTime*) echo True 2000-12-31T23:58:00Z; exit ;;
      *jsonpath=ready=*) [ "$age" != \(unreadyAt) ] || { echo ready=False; exit; } ;;
      esac
      """)
    let result = try scenario.applyConfigChange(watch: watch)
    #expect(result.status == 0, "\(result.all)")
    let uptime = String(try scenario.host.read("uptime").prefix(4))
    return try #require(Int(uptime)) - 1000
  }

  @Test("the observation starts at the first lease renewal", arguments: [(0, 30), (60, 60)])
  func startsAtFirstRenewal(watch: Int, seconds: Int) throws {
    #expect(try secondsUntilCommit(secondRenewal: 10, watch: watch) == seconds)
  }

  @Test("only one renewal interval without a failed check counts as observation")
  func limitsEarlyObservation() throws {
    #expect(try secondsUntilCommit(secondRenewal: 40) == 60)
    #expect(try secondsUntilCommit(secondRenewal: 10, unreadyAt: 5) == 40)
  }
}
