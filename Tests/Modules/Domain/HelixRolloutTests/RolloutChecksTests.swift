import HelixModel
import HelixPlan
@testable import HelixRollout
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("rollout.checks")
struct RolloutChecksTests {
  /// Records a baseline for `checks`, runs the `change` script, and runs the checks again.
  ///
  /// If `polling` is set, it replaces `checks` in the second run.
  private func run(
    _ checks: [String], change: String = ":", polling: [String]? = nil, timeout: Int = 20
  ) throws -> ProcessResult {
    func library(_ scripts: [String]) -> ScriptLibrary {
      let commands = scripts.map { script in
        var command = HookCommand(script)
        command.timeout = timeout
        return command
      }
      return RolloutChecks(nodeName: "node-1", commands: commands).library
    }
    let host = try ShellHost()
    try host.program("sleep", ":")
    return try host.apply([
      .run(
        script: renderScript(
          "cd \"$ROOT\"\n\(library(checks))\nhelix_checks_before baseline\n\(change)")),
      // Poll in a separate shell, to simulate resuming an interrupted restart.
      .run(
        script: renderScript(
          """
          cd "$ROOT"
          \(library(polling ?? checks))
          exec 9>lock
          helix_checks_poll baseline
          """)),
    ])
  }

  @Test("reports a failing rollout check and its output after three consecutive failures")
  func reportsRepeatedFailure() throws {
    let result = try run(
      ["true", "test ! -e bad || { echo >>count; grep -c '' count >&2; exit 7; }\n:"],
      change: ": >bad")
    #expect(result.status == 1, "\(result.all)")
    #expect(
      result.output == """
        check "test ! -e bad || { echo >>count; grep -c '' count >&2; exit 7; } ..." \
        failed three times in a row: exit status 7
        3

        """)
  }

  @Test("tolerates two consecutive failures of a rollout check")
  func toleratesTwoFailures() throws {
    let result = try run(
      ["test ! -e bad || { echo >>count; test $(wc -l <count) = 3; }"], change: ": >bad")
    #expect(result.status == 0, "\(result.all)")
  }

  @Test("a check that failed before the change is ignored, with a warning")
  func ignoresAlreadyFailingCheck() throws {
    let check = "echo refused; false"
    #expect(try run([check, "true"]).status == 0)
    #expect(
      try run([check], change: "exit 9").output == """
        \(Command.notePrefix)warning: check "\(check)" failed before the change and is ignored: \
        exit status 1 refused

        """)
  }

  @Test("a check that is added in the middle of a change is skipped, and the other checks run")
  func checkAddedAfterBaseline() throws {
    let old = "test ! -e bad"
    #expect(try run([old], polling: ["false", old]).status == 0)
    #expect(try run([old], change: ": >bad", polling: ["true", old]).status == 1)
  }

  @Test("a hanging check times out")
  func hangingCheckTimesOut() throws {
    let result = try run(["test ! -e bad || tail -f bad"], change: ": >bad", timeout: 2)
    #expect(result.status == 1 && result.output.contains("timed out after 2 s"), "\(result.all)")
  }

  @Test("a check runs with HELIX_NODE set, an empty stdin and the lock descriptor closed")
  func environment() throws {
    let check = """
      test -e bad || exit 0
      echo "$HELIX_NODE $(readlink /proc/self/fd/0) $(readlink /proc/self/fd/9 || echo closed)"
      false
      echo not reached
      """
    let result = try run([check], change: ": >bad")
    #expect(result.output.hasSuffix("\nnode-1 /dev/null closed\n"), "\(result.all)")
  }

  @Test("passes a check's script to sh unchanged")
  func passesScriptVerbatim() throws {
    let text = "# it's \"$(a)\" `b` \\n %s\n\n. kubectl.sh"
    let result = try run(
      ["test -e bad || exit 0\ncat <<'END'\n\(text)\nEND\nfalse"], change: ": >bad")
    #expect(result.output.hasSuffix("\n\(text)\n"), "\(result.all)")
  }

  @Test("succeeds silently if there are no checks")
  func noChecks() throws {
    let result = try run([])
    #expect(result.status == 0 && result.output.isEmpty && result.errors.isEmpty, "\(result.all)")
  }

  // MARK: - Plans

  private func makePlan(_ name: String, checks: [HookCommand]) throws -> Plan {
    var fixture = try #require(K3sCase.all.first { $0.name == name })
    fixture.cluster.rollout.checks = checks
    return try planCluster(fixture.cluster, fixture.observation())
  }

  @Test("the plan shows only the canary's checks, with their full scripts")
  func planShowsCanaryChecks() throws {
    var other = HookCommand("not-for-the-canary")
    other.hosts = ["worker-2"]
    let checks = [HookCommand("curl -f localhost"), other, HookCommand("one\ntwo\n")]
    let shown = try makePlan("hooks-around-agents", checks: checks).pendingChanges.flatMap {
      change in
      change.fields.filter { $0.name == "canary check" }.map {
        "\(change.address): \($0.diff ?? $0.after ?? "")"
      }
    }
    #expect(
      shown == [
        "worker-1/k3s-service: curl -f localhost",
        "worker-1/k3s-service: @@ -0,0 +1,2 @@\n+one\n+two",
      ])
  }

  @Test("adding a check does not cause any planned changes")
  func noChange() throws {
    let plan = try makePlan("hooks-with-nothing-to-do", checks: [HookCommand("true")])
    #expect(plan.pendingChanges.isEmpty)
  }
}
