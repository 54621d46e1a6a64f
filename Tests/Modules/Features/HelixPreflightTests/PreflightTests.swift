import Foundation
import HelixCluster
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("preflight checks of a machine")
struct PreflightTests {
  private static let noRoute = "no-default-route IPv4\nno-default-route IPv6"

  @Test(
    "a failed check is an error on a new node and a warning on a running node",
    arguments: [
      (noRoute, "worker-1 has no IPv4 default route", "ip route add default dev eth0 metric 50000"),
      (
        "noexec-data\nmount-data /var",
        "/var/lib/rancher/k3s on worker-1 is on a file system that is mounted noexec",
        "mount -o remount,exec /var"
      ),
      (
        "free-data 0\nmount-data /var",
        "worker-1 has insufficient disk space in /var/lib/rancher/k3s",
        "'du -xh -d 3 /var | sort -h | tail'"
      ),
    ])
  func severity(lines: String, summary: String, command: String) throws {
    for (profile, status) in [("fresh", "refused"), ("agent", "warning")] {
      var scenario = try K3sScenario("server master-1 server", "agent worker-1 \(profile)")
      let before = try scenario.plan()
      try scenario.setMachine(of: "worker-1", adding: lines, "interface eth0 {address}/24")
      let plan = try scenario.plan()
      #expect(plan.preflight == ["\(status): \(summary)"])
      #expect(plan.preflightRemedy.hasSuffix(": helix-infra exec --become worker-1 -- \(command)"))
      if profile == "agent" {
        #expect(
          plan.changedAddresses == before.changedAddresses && plan.refusals == before.refusals)
      }
    }
  }

  @Test("all problems of a node are reported together")
  func reportsAllProblems() throws {
    var scenario = try K3sScenario("server master-1 fresh")
    try scenario.setMachine(of: "master-1", adding: Self.noRoute, "noexec-data", without: "memory-")
    #expect(try scenario.plan().refusals.count == 3)
  }

  @Test(
    "a failed check defers the installation if an earlier task on the host may fix the problem",
    arguments: [
      ("master-1", "task", "Reboot", "deferred"),
      ("master-1", "file", "/boot/firmware/cmdline.txt", "deferred"),
      ("master-1", "file", "/etc/motd", "refused"), ("worker-1", "task", "Reboot", "refused"),
    ])
  func earlierPlay(host: String, kind: String, name: String, status: String) throws {
    var scenario = try K3sScenario(
      "server master-1 fresh", "server master-2 fresh", "agent worker-1 fresh")
    try scenario.setMachine(
      of: "master-1", adding: "cmdline-file /boot/firmware/cmdline.txt", without: "memory-")
    let plan = try scenario.plan(
      afterChanging: ResourceAddress(host: HostName(host), kind: kind, name: name))
    #expect(plan.preflight == ["\(status): master-1 has no memory cgroup"])
    #expect(plan.refusals.isEmpty == (status == "deferred"))
    #expect(plan.preflightRemedy.hasSuffix("before helix.infra.k3s: - helix.infra.raspberry_pi"))
    #expect(!plan.pendingChanges.contains { $0.address.kind == "k3s-service" })
  }

  @Test(
    "requires a default route only if the k3s settings depend on it",
    arguments: [
      ("config flannel-iface eth0", "", noRoute, false),
      ("server-config flannel-backend none", "", noRoute, false),
      ("server-config flannel-backend none", " at=master.example", noRoute, true),
      ("server-config flannel-backend none", " at=master.example", "no-default-route IPv4", false),
      ("server-config flannel-backend host-gw", "", "no-default-route IPv4", true),
      ("server-config flannel-backend vxlan", "", "no-default-route IPv6", false),
      ("server-config cluster-cidr fd00:42::/56", " also=fd00::11", "no-default-route IPv4", false),
      ("server-config cluster-cidr fd00:42::/56", " also=fd00::11", "no-default-route IPv6", true),
    ])
  func defaultRoute(setting: String, address: String, routes: String, isRefused: Bool) throws {
    var scenario = try K3sScenario(setting, "server master-1 fresh\(address)")
    try scenario.setMachine(of: "master-1", adding: routes)
    #expect(try scenario.plan().preflight.count == (isRefused ? 1 : 0))
  }

  @Test(
    "a pending cmdline.txt of an A/B boot is edited first",
    arguments: [("rootwait", "new"), ("cgroup_enable=memory", "current")])
  func pendingCommandLine(content: String, folder: String) throws {
    let host = try ShellHost()
    try host.write("rootwait", to: "boot/firmware/current/cmdline.txt")
    try host.write(content, to: "boot/firmware/new/cmdline.txt")
    #expect(
      try host.ask(MachineFacts.fact).kernelCommandLineFile?.hasSuffix("/\(folder)/cmdline.txt")
        == true)
  }

  @Test("gathers a machine's routes, mount options and cmdline.txt", arguments: [true, false])
  func readsMachineFacts(hasRoute: Bool) throws {
    let host = try ShellHost()
    try host.write("", to: "boot/firmware/cmdline.txt")
    try host.write(
      "/dev/a / ext4 rw 0 0\n/dev/b /var ext4 rw,nosuid,noexec,relatime 0 0\n", to: "mounts")
    try host.write("Iface\tDestination\neth0\t\(hasRoute ? "00000000" : "00004D0A")\n", to: "route")
    let zero = String(repeating: "0", count: 32)
    try host.write(
      "\(zero) 00 \(zero) 00 \(zero) ffffffff 00000001 00000000 00200200 lo\n", to: "ipv6_route")
    try host.program("df", "printf '%s\\n' Filesystem 'b 1 1 9 1% /var' 'a 1 1 9 1% /'")
    let script = MachineFacts.fact.request.command.replacing(
      "/proc/self/mounts", with: host.path("mounts")
    )
    .replacing("/proc/net/route", with: host.path("route"))
    .replacing("/proc/net/ipv6_route", with: host.path("ipv6_route"))
    let machine = try MachineFacts.fact.parse(
      FactAnswer(status: 0, output: try host.run(.run(script: script)).output))
    #expect(machine.familiesWithoutDefaultRoute == (hasRoute ? [.ipv6] : [.ipv4, .ipv6]))
    #expect(machine.data.isNoexec && machine.data.mountPoint == "/var" && !machine.binary.isNoexec)
    #expect(machine.kernelCommandLineFile?.hasSuffix("/boot/firmware/cmdline.txt") == true)
  }
}
