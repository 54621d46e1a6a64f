@testable import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import HelixTemplates
import TestSupport
import Testing

@Suite("sysctl, swap, modprobe and timezone tasks compared with Ansible")
struct HostSettingTests {
  private let host: ShellHost

  init() throws { host = try ShellHost.withSystemd() }

  /// The `running` values were taken from Linux 6.18.
  @Test(
    "recognizes a kernel parameter that is already set",
    arguments: [
      ("ip_forward", "Yes", "1", "1"), ("ip_forward", "off", "0", "0"),
      ("ip_forward", "true", "1", "1"), ("ip_forward ", " 1\n", "1", "1"),
      ("tcp_fin_timeout", "0x20", "0x20", "32"), ("tcp_fin_timeout", "040", "040", "32"),
      ("tcp_rmem", "4096 87380", "4096 87380", "4096\t87380\t33554432"),
      ("ip_local_reserved_ports", "82,81,80,9", "82,81,80,9", "9,80-82"),
    ])
  func sysctlValue(name: String, value: String, listed: String, running: String) throws {
    let task = ("sysctl", ["name": "net.ipv4.\(name)", "value": value])
    let same = try host.plan([task], answers: ["sysctl": "listed \(listed)\nrunning \(running)\n"])
    #expect(same.changes.map(\.action) == [.none])
    let other = try host.plan([task], answers: ["sysctl": "listed \(listed)\nrunning 7\n"])
    #expect(other.changes.map(\.action) == [.update])
  }

  @Test("sets a write-only kernel parameter only if its sysctl.conf entry changes")
  func writeOnly() throws {
    let task = ("sysctl", ["name": "net.ipv4.route.flush", "value": "1"])
    let new = try host.plan([task], answers: ["sysctl": "known write-only\n"])
    #expect(new.changes.flatMap(\.fields).map(\.name) == ["running", "in /etc/sysctl.conf"])
    try host.root.write("net.ipv4.route.flush=1\n", to: "etc/sysctl.conf")
    #expect(try host.plan([task]).changes.map(\.action) == [.none])
  }

  @Test("warns about a sysctl file that is not read at boot")
  func bootWarning() throws {
    var arguments = ["name": "kernel.panic", "value": "10", "reload": "false"]
    let first = try host.plan([("sysctl", arguments)])
    try host.apply(first)
    for plan in [first, try host.plan([("sysctl", arguments)])] {
      #expect(
        plan.warnings.map(\.remedy) == ["set sysctl_file: /etc/sysctl.d/99-sysctl.conf in the task"]
      )
    }
    _ = try host.apply("mkdir /etc/sysctl.d; ln -s ../sysctl.conf /etc/sysctl.d/99-sysctl.conf")
    #expect(try host.plan([("sysctl", arguments)]).warnings.isEmpty)
    arguments["sysctl_file"] = "/etc/sysctl.d/90-k3s"
    #expect(try host.plan([("sysctl", arguments)]).warnings.count == 1)
  }

  @Test(
    "delegates a sysctl task to Ansible if its reload would also load values from earlier tasks")
  func sharedReload() throws {
    var declared = TaskDeclarations()
    for (name, reload) in [("a", "false"), ("b", "true")] {
      let call = TaskCall(
        "sysctl", strings: ["name": "net.\(name)", "value": "1", "reload": reload])
      #expect(declared.findConflicts().isEmpty)
      declared.add(call, try NativeModules.resource(for: call).address)
    }
    #expect(declared.findConflicts().map(\.delegation) == [.always])
  }

  @Test(
    "a copy to sysctl.conf conflicts with a sysctl task unless their values match",
    arguments: [("1", 0), ("on", 1)])
  func copiedSysctlFile(listed: String, conflicts: Int) throws {
    var declared = TaskDeclarations()
    for (module, arguments) in [
      ("copy", ["dest": "/etc/sysctl.conf", "content": "net.a=\(listed)\n"]),
      ("sysctl", ["name": "net.a", "value": "on"]),
    ] {
      let call = TaskCall(module, strings: arguments)
      declared.add(call, try NativeModules.resource(for: call).address)
    }
    #expect(declared.findConflicts().count == conflicts)
  }

  @Test(
    "delegates a task to Ansible if its arguments are not supported natively",
    arguments: [
      ("systemd", ["name": "getty@", "enabled": "true"]),
      ("systemd", ["name": "/srv/data", "state": "started"]),
      ("sysctl", ["name": "net.ipv4.conf.*.rp_filter", "value": "2"]),
      ("modprobe", ["name": "devname:fuse"]),
      ("hostname", ["name": String(repeating: "a", count: 64)]),
    ])
  func delegation(module: String, arguments: [String: String]) {
    let error = #expect(throws: Diagnostics.self) {
      try NativeModules.resource(for: TaskCall(module, strings: arguments))
    }
    #expect(error?.all.map(\.delegation) == [.always])
  }

  @Test("disables swap services and masks generated swap units")
  func swapUnits() throws {
    try host.stub("swapoff", ":")
    try host.stub(
      "systemctl",
      """
      echo "$*" >>calls
      case $1 in
        disable) rm /etc/systemd/system/*.wants/"$3" ;;
        mask) ln -s /dev/null /etc/systemd/system/"$3" ;;
      esac
      """)
    let (enabled, generated) = (
      "etc/systemd/system/multi-user.target.wants", "run/systemd/generator"
    )
    for (path, text) in [
      ("\(enabled)/dphys-swapfile.service", ""), ("\(enabled)/zramswap.service", ""),
      ("\(generated)/swap.target.wants/dev-zram0.swap", "[Swap]\nWhat=/dev/zram0\n"),
      ("\(generated)/swap.target.requires/old.swap", "[Unit]\nSourcePath=/etc/fstab\n"),
    ] { try host.root.write(text, to: path) }
    let task = ("mount", ["fstype": "swap", "state": "absent"])
    func units() throws -> [String?] {
      try host.plan([task]).changes.flatMap(\.fields).filter { $0.name == "units at boot" }
        .map(\.before)
    }
    #expect(try units() == ["dev-zram0.swap, dphys-swapfile.service, zramswap.service"])
    try host.apply(host.plan([task]))
    #expect(
      try host.calls == [
        "disable -- dphys-swapfile.service", "disable -- zramswap.service",
        "mask -- dev-zram0.swap",
      ])
    #expect(try units() == [])
  }

  @Test("recognizes a loaded kernel module by its alias")
  func moduleAlias() throws {
    let loaded = try host.apply("ls /sys/module | head -n 1").output.trimmingWhitespace
    try host.stub("modprobe", "echo \(loaded)")
    #expect(try host.plan([("modprobe", ["name": "an-alias"])]).pendingChanges.isEmpty)
  }

  @Test("ignores a modules-load.d line that includes module options", arguments: ["", " x=1"])
  func moduleLine(options: String) throws {
    try host.root.write("a-b\(options)\n", to: "etc/modules-load.d/modules.conf")
    let plan = try host.plan([("modprobe", ["name": "a_b", "persistent": "present"])])
    #expect(plan.changes.flatMap(\.fields).contains { $0.name == "at boot" } == !options.isEmpty)
  }

  @Test("defers the time zone check until apply if an earlier task installs a package")
  func zoneOfNewPackage() throws {
    let plan = try host.plan(
      [("apt", ["name": "tzdata-legacy"]), ("timezone", ["name": "No/Such"])],
      answers: ["package": ""])
    #expect(plan.deferredScopes.isEmpty)
    let script = try #require(
      plan.graph.steps.last { $0.title.contains("zone") }?.instructions.first?.script)
    #expect(try host.apply(script).all.contains("No/Such is not a time zone file"))
  }
}
