import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Tests unit states taken from systemd 257 against results taken from ansible-core 2.19.
@Suite("service tasks compared with Ansible")
struct UnitTaskTests {
  private let host: ShellHost

  init() throws { host = try ShellHost.withSystemd() }

  /// Replaces systemctl with a stub that reports these properties, and logs the commands that change something.
  private func stubUnit(_ properties: String, install: String = "", also: String = "") throws {
    try host.stub(
      "systemctl",
      """
      all='Id=a.service LoadState=loaded ActiveState=inactive \(properties)'
      show() { printf '%s\\n' $all | grep "^$1=" | tail -n 1; }
      case $* in
        *Timestamp*) cat time ;;
        *--value*) show "$3" | cut -d= -f2 ;;
        show*) for name in Id LoadState ActiveState UnitFileState Type RemainAfterExit; do show $name; done; : ;;
        cat*) printf '[Service]\\n[Install]\\n%s\\n' '\(install)' ;;
        'is-enabled -- a.timer') echo \(also) ;;
        'is-enabled -l'*)
          echo indirect
          [ '\(also)' != enabled ] || echo '  /etc/systemd/system/timers.target.wants/a.timer' ;;
        is-enabled*) echo enabled ;;
        is-active*) exit 3 ;;
        *) echo "$*" >>calls ;;
      esac
      """)
  }

  /// Plans and applies a task, and returns the systemctl commands that it ran.
  private func systemctlCommands(_ arguments: [String: String]) throws -> [String] {
    let plan = try host.plan([("systemd", ["name": "a"].merging(arguments) { $1 })])
    #expect(plan.deferredScopes.isEmpty)
    try host.apply(plan)
    return try host.calls
  }

  @Test(
    "runs systemctl enable only if the command would create a symlink",
    arguments: [
      ("indirect", "Also=a.timer", "disabled", true),
      ("indirect", "Also=%N.timer", "disabled", true),
      ("indirect", "Also=a.timer", "enabled", false), ("indirect", "WantedBy=x.target", "", true),
      ("linked", "", "", false), ("linked", "WantedBy=x.target", "", true),
      ("enabled-runtime", "", "", false), ("enabled-runtime", "Alias=b.service", "", true),
    ])
  func enable(state: String, install: String, also: String, isChanged: Bool) throws {
    try stubUnit("UnitFileState=\(state)", install: install, also: also)
    #expect(
      try systemctlCommands(["enabled": "true"]) == (isChanged ? ["enable -- a.service"] : []))
  }

  @Test("enables a static unit if an earlier task replaces the unit file")
  func enablesRedefinedUnit() throws {
    try stubUnit("UnitFileState=static")
    let plan = try host.plan([
      ("copy", ["dest": "/etc/systemd/system/a.service", "content": "[Install]"]),
      ("systemd", ["name": "a", "enabled": "true"]),
    ])
    #expect(plan.pendingChanges.map(\.address.kind) == ["file", "service"])
  }

  @Test("masks an alias without masking its target unit")
  func maskAlias() throws {
    try stubUnit("Id=reboot.target UnitFileState=disabled")
    #expect(
      try systemctlCommands(["name": "ctrl-alt-del.target", "masked": "true"])
        == ["mask -- ctrl-alt-del.target"])
  }

  @Test("disables a unit by its alias")
  func disableAlias() throws {
    try stubUnit("UnitFileState=enabled")
    #expect(try systemctlCommands(["name": "b", "enabled": "false"]) == ["disable -- a.service"])
  }

  @Test(
    "disables a unit in systemd's 'indirect' state only if it has symlinks to remove",
    arguments: ["enabled", "disabled"])
  func disableIndirect(also: String) throws {
    try stubUnit("UnitFileState=indirect", install: "Also=a.timer", also: also)
    #expect(
      try systemctlCommands(["enabled": "false"])
        == (also == "enabled" ? ["disable -- a.service"] : []))
  }

  @Test(
    "masked: true makes a runtime mask permanent, and masked: false leaves the mask in place",
    arguments: [true, false])
  func runtimeMask(isMasked: Bool) throws {
    try stubUnit("LoadState=masked UnitFileState=masked-runtime")
    #expect(
      try systemctlCommands(["masked": "\(isMasked)"]) == (isMasked ? ["mask -- a.service"] : []))
  }

  @Test("disables a unit after unmasking it")
  func unmask() throws {
    try stubUnit("LoadState=masked UnitFileState=masked")
    #expect(
      try systemctlCommands(["masked": "false", "enabled": "false"])
        == ["unmask -- a.service", "disable -- a.service"])
  }

  @Test("accepts a masked unit that is already running")
  func maskedAndRunning() throws {
    try stubUnit("LoadState=masked UnitFileState=masked ActiveState=active")
    #expect(try systemctlCommands(["state": "started"]) == [])
  }

  @Test("reruns a oneshot unit only if an earlier task makes a change")
  func oneshot() throws {
    try stubUnit("UnitFileState=static Type=oneshot RemainAfterExit=no ConditionResult=no")
    for _ in 1...2 {
      #expect(try systemctlCommands(["state": "started"]) == ["start -- a.service"])
    }
    let plan = try host.plan([
      ("copy", ["dest": "/etc/a.conf", "content": "a"]),
      ("systemd", ["name": "a", "state": "started"]),
    ])
    #expect(plan.pendingChanges.map(\.address.kind) == ["file", "service"])
  }

  /// Plans a restart for a file that was modified at 2026-12-26 09:33:31 UTC, on a host whose `date` fails.
  private func planRestart(startedAt time: String) throws -> Plan {
    try stubUnit("UnitFileState=enabled ActiveState=active")
    try host.stub("date", "exit 1")
    try host.root.write("\(time)\n", to: "time")
    try #require(host.apply("printf a >/etc/a; touch -d @1798277611 /etc/a").status == 0)
    return try host.plan([
      ("copy", ["dest": "/etc/a", "content": "a"]),
      ("systemd", ["name": "a", "state": "restarted"]),
    ])
  }

  @Test(
    "detects whether a file changed after its unit started, even if the date command fails",
    arguments: [("09:33:30", 1), ("09:33:31", 0), ("10:00:00", 0)])
  func startTime(time: String, restarts: Int) throws {
    let plan = try planRestart(startedAt: "Sat 2026-12-26 \(time) UTC")
    #expect(plan.deferredScopes.isEmpty)
    #expect(plan.pendingChanges.count { $0.address.kind == "service" } == restarts)
  }

  @Test("reports an unparsable unit start time")
  func unknownStartTime() throws {
    #expect(
      try planRestart(startedAt: "yesterday").deferredScopes.map(\.reason)
        == ["cannot determine whether a.service has loaded its current files"])
  }
}
