@testable import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the SELinux policy of k3s")
struct SELinuxPolicyTests {
  private static let rockyOSRelease = "ID=rocky\nID_LIKE='rhel centos fedora'\nVERSION_ID=9.5\n"
  private let host: ShellHost

  init() throws { host = try ShellHost(directories: [], relocating: ["/etc/", "/usr/", "/var/"]) }

  /// Returns the output of `helix_selinux_state` on a host with the given files and programs.
  private func selinuxStateOutput(
    mode: String = "Enforcing", atBoot: String = "enforcing", system: String = rockyOSRelease,
    files: [String] = ["usr/bin/dnf"]
  ) throws -> String {
    try host.stub("selinuxenabled", "[ \(mode) != Disabled ]")
    try host.stub("getenforce", "echo \(mode)")
    try host.write("# SELINUX=enforcing\nSELINUX=\(atBoot)\n", to: "etc/selinux/config")
    try host.write(system, to: "etc/os-release")
    for file in files { try host.root.program("", file) }
    return try runScript(renderScript("\(ScriptLibrary.selinuxState)\nhelix_selinux_state"))
  }

  private func runScript(_ script: String) throws -> String {
    let result = try host.apply(script)
    #expect(result.status == 0, "\(result.all)")
    return result.output
  }

  private func makePlan(_ profile: String, selinux: String) throws -> Plan {
    let cluster = try K3sCaseCluster(
      "server-config secrets-encryption true\nserver master-1 \(profile)")
    let usual = try cluster.observation { _, _ in nil }
    let machine = try #require(usual.answer("k3s-machine", on: "master-1")).output
    return try planCluster(
      cluster, cluster.observation { $1 == "k3s-machine" ? "\(machine)\n\(selinux)" : nil })
  }

  @Test(
    "requires the policy for installation if SELinux is enforcing now or after a reboot",
    arguments: [("Enforcing", "permissive"), ("Permissive", "enforcing")])
  func refusesWithoutPolicy(mode: String, atBoot: String) throws {
    let refusals = try makePlan("fresh", selinux: selinuxStateOutput(mode: mode, atBoot: atBoot))
      .refusals
    #expect(
      refusals.map(\.summary) == [
        "master-1 enforces SELinux, but the k3s-selinux policy is not installed"
      ])
    #expect(refusals.first?.remedy?.text.hasSuffix("&& dnf install -y k3s-selinux'") == true)
  }

  @Test("warns if a running node lacks the k3s SELinux policy")
  func warnsWithoutPolicy() throws {
    let plan = try makePlan("server", selinux: selinuxStateOutput())
    #expect(plan.refusals.isEmpty)
    #expect(plan.warnings.contains { $0.summary.contains("k3s-selinux") })
  }

  @Test(
    "installs k3s if the policy is present or SELinux is not enforcing",
    arguments: [
      ("Enforcing", "enforcing", true), ("Permissive", "permissive", false),
      ("Disabled", "enforcing", false),
    ])
  func allowsInstallation(mode: String, atBoot: String, hasPolicy: Bool) throws {
    let files = hasPolicy ? ["usr/share/selinux/packages/k3s.pp"] : []
    let plan = try makePlan(
      "fresh", selinux: selinuxStateOutput(mode: mode, atBoot: atBoot, files: files))
    #expect(plan.refusals.isEmpty)
    let scripts = plan.graph.steps.flatMap(\.instructions).compactMap(\.script)
    #expect(scripts.contains { $0 == SELinuxState.labelBinary.script } == (mode != "Disabled"))
  }

  @Test(
    "suggests the same policy package as the k3s install script",
    arguments: [
      (rockyOSRelease, "usr/bin/dnf", "centos/9", "dnf install -y k3s-selinux"),
      ("ID=almalinux\nVERSION_ID=10.0", "usr/bin/dnf", "centos/9", "dnf install -y k3s-selinux"),
      ("ID=rhel\nVERSION_ID=8.10", "usr/bin/dnf", "centos/8", "dnf install -y k3s-selinux"),
      ("ID=fedora\nVERSION_ID=42", "usr/bin/dnf", "centos/8", "dnf install -y k3s-selinux"),
      ("ID=amzn\nVERSION_ID=2", "usr/bin/yum", "centos/7", "yum install -y k3s-selinux"),
      (
        "ID=fedora\nVERSION_ID=42\nOSTREE_VERSION=42.1", "usr/bin/rpm", "coreos",
        "rpm-ostree --idempotent install -y k3s-selinux"
      ),
      (
        "ID=opensuse-leap\nID_LIKE='suse opensuse'\nVERSION_ID=16.0", "usr/bin/zypper", "microos",
        "zypper --gpg-auto-import-keys install -y k3s-selinux"
      ),
      (
        "ID=sl-micro\nID_LIKE=suse\nVERSION_ID=6.1", "usr/sbin/transactional-update", "slemicro",
        "transactional-update --no-selfupdate -d run zypper --gpg-auto-import-keys install -y k3s-selinux"
      ),
    ])
  func suggestsPolicyPackage(system: String, program: String, distribution: String, call: String)
    throws
  {
    let state = SELinuxState(FactLines(try selinuxStateOutput(system: system, files: [program])))
    let repositories = call.contains("zypper") ? "etc/zypp/repos.d" : "etc/yum.repos.d"
    try host.root.folder(repositories)
    let installer = String(call.prefix { $0 != " " })
    try host.stub(installer, "echo \(installer) \"$@\"")
    #expect(try runScript(#require(state?.policyPackage).installCommand).hasSuffix("\(call)\n"))
    #expect(
      host.root.text(of: "\(repositories)/rancher-k3s-common.repo") == """
        [rancher-k3s-common-stable]
        name=Rancher K3s Common (stable)
        baseurl=https://rpm.rancher.io/k3s/stable/common/\(distribution)/noarch
        enabled=1
        gpgcheck=1
        repo_gpgcheck=0
        gpgkey=https://rpm.rancher.io/public.key

        """)
  }

  @Test("suggests building the policy from source on Debian")
  func suggestsSourceBuildOnDebian() throws {
    let refusals = try makePlan(
      "fresh", selinux: selinuxStateOutput(system: "ID=debian\n", files: [])
    ).refusals
    #expect(refusals.first?.remedy?.text.contains("github.com/k3s-io/k3s-selinux") == true)
  }
}
