import Foundation
import HelixModel
@testable import HelixOSUpdate
import HelixPackages
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("locks, proxies and package lists with the real apt")
struct PackageManagerTests {
  private static let pendingUpdateSetup =
    "publish aa 1; publish aa 2; apt-get -qq update; apt-get -qq install aa=1"

  /// Plans the OS update of one server, with the package facts read from `host`.
  private func osUpdate(_ host: ShellHost) throws -> Plan {
    let cluster = try K3sCaseCluster("os-update\nserver master-1 server")
    let answer = try host.answer(to: PendingPackages.fact.request).output
    return try planCluster(
      cluster, cluster.observation { _, fact in fact == "os-packages" ? answer : nil })
  }

  private func packageListStatus(_ host: ShellHost) throws -> PendingPackages.ListStatus? {
    try PendingPackages.fact.parse(host.answer(to: PendingPackages.fact.request))?.listStatus
  }

  private func step(_ name: String, of plan: Plan) throws -> Step {
    try #require(plan.graph.steps.first { $0.id.name == name })
  }

  /// Returns the update step without its health checks, which need a cluster.
  private func upgradeStep(in plan: Plan) throws -> Step {
    var update = try step("update", of: plan)
    update.instructions = update.instructions.filter {
      if case .launch(let launch) = $0 { launch.title.hasPrefix("update packages") } else { false }
    }
    try #require(update.instructions.count == 1)
    return update
  }

  private func refreshPackageLists(_ host: ShellHost) throws -> ProcessResult {
    try host.apply(combinedScript(of: [step("refresh", of: osUpdate(host))]))
  }

  @Test(
    "waits for each apt and dpkg lock before installing",
    arguments: [
      "var/lib/dpkg/lock-frontend", "var/lib/dpkg/lock", "var/lib/apt/lists/lock",
      "var/cache/apt/archives/lock",
    ])
  func waitsForLocks(lock: String) throws {
    let host = try ShellHost.withApt("publish aa 1")
    try host.stub("sleep", ": >release\nexec /bin/sleep 0.1")
    let plan = try host.plan(apt: [["name": .text("aa"), "update_cache": .bool(true)]])
    let holder = try host.lock(lock)
    let output = try host.output(of: combinedScript(of: plan.graph.steps))
    #expect(output.contains("waiting for process \(holder.pid) (") && output.contains(lock))
    #expect(holder.finish().status == 0)
    #expect(try host.packages() == ["aa=1"])
  }

  @Test("a built-in role completes an interrupted installation that lacks a dependency")
  func interruptedBeforeDependency() throws {
    let host = try ShellHost.withApt("publish lib 1; publish aa 1 'Depends: lib'")
    try host.interruptInstallation(of: "aa")
    try host.output(of: renderScript("\(ScriptLibrary.packageChange)\nhelix_install_packages aa"))
    #expect(try host.packages() == ["aa=1", "lib=1"])
  }

  @Test("retries an apt command if another process acquires the apt lock first")
  func retriesAfterLockRace() throws {
    let host = try ShellHost.withApt("true")
    let holder = try host.lock("var/lib/apt/lists/lock")
    try host.stub("sleep", ": >release\nexec /bin/sleep 0.1")
    // Hide the lock file from the first check to simulate the race.
    let output = try host.output(
      of: renderScript(
        """
        \(ScriptLibrary.packageChange)
        mv var/lib/apt/lists/lock hidden
        attempt() { if [ -e hidden ]; then mv hidden var/lib/apt/lists/lock; return 100; fi; echo done; }
        helix_apt_run attempt
        """))
    #expect(output.hasPrefix("waiting for process") && output.hasSuffix("done\n"))
    #expect(holder.finish().status == 0)
  }

  @Test("waits for the apt locks before draining and reports the lock holder on timeout")
  func waitsForLocksBeforeDrain() throws {
    let host = try ShellHost.withApt(Self.pendingUpdateSetup)
    let plan = try osUpdate(host)
    let locks = try step("locks", of: plan)
    #expect(try step("drain", of: plan).after.contains(locks.id))
    #expect(try step("uncordon", of: plan).after.map(\.name) == ["drain"])
    try host.stub("sleep", "")
    let holder = try host.lock("var/lib/dpkg/lock-frontend")
    let result = try host.apply(
      combinedScript(of: [locks]).replacingOccurrences(
        of: "helix_lock_waited=0", with: "helix_lock_waited=\(PackageManager.lockTimeout - 1)"))
    #expect(result.status == 75)
    #expect(result.errors.hasPrefix("process \(holder.pid) (python"), "\(result.all)")
    #expect(result.errors.contains("/var/lib/dpkg/lock-frontend after 600 s"))
    try host.output(of: ": >release")
    #expect(holder.finish().status == 0)
  }

  @Test("an OS update uses the proxy in /etc/environment without exposing it in arguments")
  func proxy() throws {
    let host = try ShellHost.withApt(Self.pendingUpdateSetup)
    let plan = try osUpdate(host)
    try host.root.write(
      """
      PATH=/nowhere
      #http_proxy=old
        export http_proxy="http://user:p$a`s s@proxy.invalid:3128" # the proxy
      no_proxy='.example.org'
      """, to: "etc/environment")
    try host.root.program(
      "#!/bin/sh\necho \"$http_proxy ${no_proxy-}\" >seen\necho \"$*\" >>arguments\n", "bin/apt-get"
    )
    let update = try upgradeStep(in: plan)
    let output = try host.output(of: combinedScript(of: [update]))
    #expect(
      host.root.text(of: "seen") == "http://user:p$a`s s@proxy.invalid:3128 .example.org\n")
    #expect(!(output + host.root.text(of: "arguments")).contains("proxy.invalid"))
    try host.output(of: "export http_proxy=session\n\(combinedScript(of: [update]))")
    #expect(host.root.text(of: "seen") == "session \n")
  }

  @Test(
    "refreshes missing or outdated package lists before reporting a host as up to date", .long,
    arguments: [
      "rm var/lib/apt/lists/*Packages*",
      "touch -d '2 days ago' var/lib/helix-infra/apt-refreshed",
      "touch -d tomorrow var/lib/helix-infra/apt-refreshed",
      "rm var/lib/helix-infra/apt-refreshed",
      #"cp -r repository other; echo "deb [trusted=yes] copy:$PWD/other ./" >>etc/apt/sources.list"#,
    ])
  func staleLists(change: String) throws {
    let host = try ShellHost.withApt("publish aa 1")
    #expect(try packageListStatus(host) == .stale)
    #expect(try refreshPackageLists(host).status == 0)
    #expect(try osUpdate(host).changes.last?.reason == "up to date")
    try host.output(of: change)
    let plan = try osUpdate(host)
    #expect(plan.graph.steps.map(\.id.name) == ["refresh"] && plan.deferred.count == 1)
    #expect(try refreshPackageLists(host).status == 0)
    #expect(try packageListStatus(host) == .current)
  }

  @Test("defers an OS update if any package source failed to refresh")
  func partialRefresh() throws {
    let host = try ShellHost.withApt(
      """
      publish aa 1; cp -r repository security
      echo "deb [trusted=yes] copy:$PWD/security ./" >>etc/apt/sources.list
      apt-get -qq update; rm -r security; publish bb 1
      apt-get -qq update || touch var/lib/apt/periodic/update-success-stamp
      """)
    #expect(try osUpdate(host).deferred.count == 1)
    let failed = try refreshPackageLists(host)
    #expect(failed.status == 100 && failed.errors.contains("correct or remove it in"))
    #expect(try osUpdate(host).deferred.count == 1)
    try host.output(of: "sed -i '$d' etc/apt/sources.list")
    #expect(try refreshPackageLists(host).status == 0)
    #expect(try osUpdate(host).changes.last?.reason == "up to date")
  }

  @Test("an OS update needs only one apply if another program already refreshed the package lists")
  func updatesFromUnverifiedLists() throws {
    let host = try ShellHost.withApt(Self.pendingUpdateSetup)
    let plan = try osUpdate(host)
    let refresh = try step("refresh", of: plan)
    #expect(try plan.deferred.isEmpty && step("locks", of: plan).after.contains(refresh.id))
    #expect(plan.warnings.contains { $0.summary.contains("more packages than the plan shows") })
    let update = try upgradeStep(in: plan)
    try host.output(of: combinedScript(of: [refresh, update]))
    #expect(try host.packages() == ["aa=2"])
    #expect(try osUpdate(host).graph.steps.isEmpty)
  }
}
