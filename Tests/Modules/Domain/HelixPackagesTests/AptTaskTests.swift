@testable import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import HelixTemplates
import TestSupport
import Testing

@Suite("apt tasks with the real apt")
struct AptTaskTests {
  private static let refreshCommand = "apt-get -qq update"

  @Test("state=latest upgrades the named packages without prompts or service restarts")
  func upgradesToLatest() throws {
    let host = try ShellHost.withApt(
      """
      publish aa 1; publish bb 1; publish aa 2; \(Self.refreshCommand); apt-get -qq install aa=1 bb
      publish bb 2; : >dpkg-calls
      """)
    let plan = try host.converge([
      "name": .text("aa, bb"), "state": .text("latest"), "update_cache": .bool(true),
    ])
    #expect(plan.changes.flatMap(\.fields) == [FieldChange("aa", before: "1", after: "2")])
    #expect(try host.packages() == ["aa=2", "bb=2"])
    let calls = host.root.text(of: "dpkg-calls").split(separator: "\n")
    let unpack = try #require(calls.first { $0.contains("--unpack") })
    #expect(unpack.hasPrefix("noninteractive 1 --force-confdef --force-confold "))
  }

  @Test("completes an installation that a crash has interrupted")
  func interruptedInstallation() throws {
    let host = try ShellHost.withApt("publish aa 1; publish bb 1; \(Self.refreshCommand)")
    try host.interruptInstallation(of: "aa")
    try host.converge(["name": .text("bb")])
    #expect(try host.packages() == ["aa=1", "bb=1"])
  }

  @Test("only a virtual package counts as installed when another package provides it")
  func resolvesVirtualPackages() throws {
    let host = try ShellHost.withApt(
      """
      publish aa 1 'Provides: virtual, real'; publish aa 2 'Provides: virtual, real'; publish real 1
      \(Self.refreshCommand); apt-get -qq install aa=1
      """)
    try host.converge(["name": .text("virtual,real")])
    #expect(try host.packages() == ["aa=1", "real=1"])
    try host.converge(["name": .text("virtual"), "state": .text("latest")])
    #expect(try host.packages() == ["aa=2", "real=1"])
  }

  @Test("an installation removes a conflicting package only if the plan shows that removal")
  func conflict() throws {
    let host = try ShellHost.withApt(
      "publish aa 1; publish bb 1 'Conflicts: aa'; \(Self.refreshCommand)")
    let earlier = try host.plan(apt: [["name": .text("bb")]])
    try host.output(of: "apt-get -qq install aa")
    let refused = try host.apply(combinedScript(of: earlier.graph.steps))
    #expect(refused.status == 1 && refused.all.contains("would also remove these packages: aa\n"))
    let plan = try host.converge(["name": .text("bb")])
    #expect(plan.changes.flatMap(\.fields).contains(FieldChange("aa", before: "installed")))
    #expect(try host.packages() == ["aa=1 config-files", "bb=1"])
  }

  @Test("state=absent removes only the given version, and purge also removes config files")
  func removal() throws {
    let host = try ShellHost.withApt(
      "publish aa 1.5; publish bb 1.5; \(Self.refreshCommand); apt-get -qq install aa bb")
    try host.converge(["name": .text("aa=1.*,bb=2"), "state": .text("absent")])
    #expect(try host.packages() == ["aa=1.5 config-files", "bb=1.5"])
    try host.converge(["name": .text("aa,bb"), "state": .text("absent"), "purge": .bool(true)])
    #expect(try host.packages() == [])
  }

  @Test("aborts a removal if a dependent package was installed after planning")
  func abortsForNewDependent() throws {
    let host = try ShellHost.withApt(
      "publish aa 1; publish bb 1 'Depends: aa'; \(Self.refreshCommand); apt-get -qq install aa")
    let task: [String: Value] = ["name": .text("aa"), "state": .text("absent")]
    let earlier = try host.plan(apt: [task])
    try host.output(of: "apt-get -qq install bb")
    let refused = try host.apply(combinedScript(of: earlier.graph.steps))
    #expect(refused.status == 1 && refused.all.contains("would also remove these packages: bb\n"))
    #expect(try host.packages() == ["aa=1", "bb=1"])
    #expect(try host.plan(apt: [task]).deferredScopes.count == 1)
  }

  @Test("marks a held package as manually installed and never upgrades it")
  func heldPackage() throws {
    let host = try ShellHost.withApt(
      """
      publish aa 1; publish aa 2; \(Self.refreshCommand); apt-get -qq install aa=1
      apt-mark auto aa; apt-mark hold aa
      """)
    try host.converge(["name": .text("aa")])
    #expect(try host.output(of: "apt-mark showmanual") == "aa\n")
    let upgrade = try host.plan(apt: [["name": .text("aa"), "state": .text("latest")]])
    #expect(try host.apply(combinedScript(of: upgrade.graph.steps)).status == 100)
    #expect(try host.packages() == ["aa=1"])
  }

  @Test(
    "cache_valid_time skips the refresh if the lists are recent and contain the package", .long,
    arguments: [
      ("true", 3600, "aa=1"), ("true", 0, "aa=1"),
      ("touch -d '2 hours ago' var/lib/apt/lists", 3600, "aa=2"),
      ("touch -d '2 hours ago' var/lib/apt/periodic/update-success-stamp", 3600, "aa=2"),
      ("rm var/lib/apt/lists/*Packages*", 3600, "aa=2"),
    ])
  func cacheValidTime(change: String, seconds: Int, installed: String) throws {
    let host = try ShellHost.withApt(
      "publish aa 1; \(Self.refreshCommand); publish aa 2; \(change)")
    try host.converge(["cache_valid_time": .integer(seconds)], ["name": .text("aa")])
    #expect(try host.packages() == [installed])
  }

  @Test("update_cache applies to later tasks even if its own task changes nothing")
  func inheritedRefresh() throws {
    let host = try ShellHost.withApt(
      "publish aa 1; \(Self.refreshCommand); apt-get -qq install aa; publish bb 1")
    try host.converge(
      ["name": .text("aa"), "update_cache": .bool(true)],
      ["name": .text("bb"), "update_cache": .bool(false)])
    #expect(try host.packages() == ["aa=1", "bb=1"])
  }

  @Test(
    "delegates unsupported package name patterns to Ansible",
    arguments: ["jq*", "jq:amd64", "jq>=1.6", "jq=1.?", "jq/stable", "*", "jq curl", "jq=1.6"])
  func delegatesUnsupportedNames(name: String) throws {
    let state = name == "jq=1.6" ? "latest" : "present"
    try expectDelegated(["name": .text(name), "state": .text(state)])
  }

  @Test("delegates a non-string package name to Ansible")
  func delegatesNonStringName() throws {
    let number = YAMLNode(.integer(2048), at: SourceLocation(file: "site.yaml"))
    try expectDelegated(["name": .list([number])])
  }

  private func expectDelegated(_ arguments: [String: Value]) throws {
    let error = try #require(throws: Diagnostics.self) {
      _ = try PackageResource(TaskCall("apt", values: arguments))
    }
    #expect(error.all.map(\.delegation) == [.always])
  }
}
