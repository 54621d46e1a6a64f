import Foundation
import HelixModel
@testable import HelixOSUpdate
import HelixPlan
import HelixRun
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the OS update scripts in a real shell with a stub for apt.
@Suite("OS updates")
struct OSUpdateRolloutTests {
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program("dpkg", "true")
    try host.program("uname", "echo 6.1.0-26-amd64")
  }

  @Test("pending updates are read from apt's output")
  func parsesPendingUpdates() throws {
    try host.program(
      "apt-get",
      #"""
      printf '%s\n' 'Inst base-files [12.4+deb12u7] (12.4+deb12u8 Debian:12.8/stable [amd64])' \
        'Inst linux-image-6.1.0-27-amd64 (6.1.115-1 Debian:12.8/stable [amd64])' \
        'Remv old-thing [1.0]' 'Conf base-files (12.4+deb12u8 Debian:12.8/stable [amd64])'
      """#)
    let packages = try #require(try host.ask(PendingPackages.fact))
    #expect(!packages.wasInterrupted && packages.aptError == nil)
    #expect(
      packages.updates == [
        .init(name: "base-files", installedVersion: "12.4+deb12u7", newVersion: "12.4+deb12u8"),
        .init(name: "linux-image-6.1.0-27-amd64", installedVersion: nil, newVersion: "6.1.115-1"),
      ])
    #expect(packages.removals == ["old-thing"])
    #expect(packages.needsReboot && !packages.rebootIsRequired && packages.newerKernel == nil)
    #expect(
      try host.calls.filter { $0.contains("upgrade") } == [
        "-qq -o APT::Cmd::Pattern-Only=true -s dist-upgrade"
      ])
  }

  @Test("detects a pending reboot and a newly installed kernel")
  func detectsPendingReboot() throws {
    try host.program("apt-get", "true")
    #expect(try host.ask(PendingPackages.fact)?.needsReboot == false)
    // Older kernels and other kernel flavors need no reboot, because the host would not boot them.
    try host.write("", to: "boot/vmlinuz-6.1.0-27-cloud")
    try host.write("", to: "boot/vmlinuz-6.1.0-9-amd64")
    try host.write("", to: "boot/vmlinuz-6.1.0-26-amd64")
    #expect(try host.ask(PendingPackages.fact)?.needsReboot == false)
    try host.write("", to: "boot/vmlinuz-6.1.0-27-amd64")
    #expect(try host.ask(PendingPackages.fact)?.newerKernel == "6.1.0-27-amd64")
    try host.write("", to: "run/reboot-required")
    #expect(try host.ask(PendingPackages.fact)?.rebootIsRequired == true)
  }

  @Test("orders a kernel's release candidate before its release")
  func releaseCandidateKernel() throws {
    try host.program("apt-get", "true")
    try host.write("", to: "boot/vmlinuz-6.1.0-26-amd64")
    try host.write("", to: "boot/vmlinuz-6.1.0-rc7-amd64")
    #expect(try host.ask(PendingPackages.fact)?.newerKernel == nil)
    try host.write("", to: "boot/vmlinuz-6.2.0-rc1-amd64")
    #expect(try host.ask(PendingPackages.fact)?.newerKernel == "6.2.0-rc1-amd64")
  }

  @Test("reports missing package lists, half-installed packages and apt errors")
  func packageErrors() throws {
    try host.program(
      "apt-get", "echo 'E: Unmet dependencies.' >&2; echo 'W: something' >&2; exit 100")
    try host.program("dpkg", "echo 'The following packages are only half configured'")
    let packages = try #require(try host.ask(PendingPackages.fact))
    #expect(packages.listStatus == .stale && packages.wasInterrupted)
    #expect(packages.aptError == "Unmet dependencies.")
  }

  private func singleServer(updating package: String) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "os-update", "server master-1 server",
      "server-config kube-apiserver-arg [audit-policy-file=/a]")
    scenario.answers["master-1/os-packages"] = "age 1\nupdate \(package) 2 1\nend\n"
    return scenario
  }

  @Test(
    "defers an update that reboots a node whose k3s service is disabled",
    arguments: [("linux-image-amd64", true), ("vim", false)])
  func unsafeReboot(package: String, isDeferred: Bool) throws {
    var scenario = try singleServer(updating: package)
    let state = try K3sScenario.profile("server", "k3s-state")
    scenario.answers["master-1/k3s-state"] = state.replacing("enabled", with: "disabled")
    #expect(try scenario.plan().graph.steps.contains { $0.id.name == "update" } != isDeferred)
  }

  @Test("warns if the reboot activates an edited file that k3s reads")
  func editedFile() throws {
    var scenario = try singleServer(updating: "linux-image-amd64")
    scenario.answers["master-1/k3s-files"] = "newer /a\nend\n"
    let plan = try scenario.plan()
    #expect(plan.graph.steps.contains { $0.id.name == "reboot" })
    #expect(plan.warnings.contains { $0.reason == "/a changed after k3s started" })
  }

  @Test("reboots servers one at a time and agents within the concurrency limit")
  func rebootOrder() throws {
    let agents = (1...5).map { "agent worker-\($0) agent\n" }.joined()
    let cluster = try K3sCaseCluster(
      "os-update concurrency=2\nserver master-1 server\nserver master-2 server\n"
        + "server master-3 server\n\(agents)")
    let plan = try planCluster(
      cluster,
      cluster.observation { _, fact in
        fact == "os-packages" ? "age 1\nupdate linux-image-amd64 2 1\nend\n" : nil
      })
    let steps = Dictionary(uniqueKeysWithValues: plan.graph.steps.map { ($0.id, $0) })
    let reboots = plan.graph.steps.filter { $0.id.name == "reboot" }
    #expect(reboots.count == 8)
    for server in reboots.prefix(3) {
      #expect(server.quorumCost == server.host.map(QuorumCost.voter))
      for other in reboots where other.id > server.id {
        #expect(other.waits(for: server.id, among: steps), "\(other.id) after \(server.id)")
      }
    }
    let workers = reboots.dropFirst(3).sorted { $0.id < $1.id }
    for (index, worker) in workers.enumerated() {
      let concurrent = workers.filter {
        $0.id != worker.id && !$0.waits(for: worker.id, among: steps)
          && !worker.waits(for: $0.id, among: steps)
      }
      #expect(concurrent.count <= 2 && worker.quorumCost == nil, "\(index)")
    }
    for canary: HostName in ["master-1", "worker-1"] {
      let canarySteps = plan.graph.steps.filter { $0.id.address.host == canary }
      let titles = canarySteps.flatMap(\.instructions).map(\.summary)
      let rest = titles.drop { !$0.contains("only schedulable node") }
      #expect(rest.dropFirst().first?.contains("watch \(canary)") == true, "\(titles)")
    }
    for uncordon in plan.graph.steps where uncordon.id.name == "uncordon" {
      #expect(uncordon.after.map(\.name) == ["drain"] && uncordon.follows.count == 1)
    }
  }
}
