import HelixCluster
@testable import HelixHost
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("SELinux labels of replaced files")
struct SELinuxLabelTests {
  private static let customLabel = "system_u:object_r:special_t:s0"
  private static let config = "etc/rancher/k3s/config.yaml"
  private static let binary = "usr/local/bin/k3s"
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  /// The scripts that replace a file.
  enum Writer: CaseIterable {
    case write, install, rewrite

    func writeScript(_ path: String) -> String {
      switch self {
      case .write:
        "echo new | sh -c \(shellQuoted(HostScripts.write)) helix \(path) 0644 0 0 4 nonce '' '' ''"
      case .install:
        "echo new >\(path).part; sh -c \(shellQuoted(HostScripts.install)) helix \(path) 0644 ''"
      case .rewrite:
        renderScript("set -e\n\(ScriptLibrary.rewriteFile)\nhelix_rewrite \(path) sed s/old/new/")
      }
    }
  }

  private func replace(_ name: String, by writer: Writer, _ selinux: FakeSELinux) throws {
    let result = try run(script: asRoot(selinux.enabled(in: writer.writeScript(host.path(name)))))
    #expect(try result.status == 0 && host.read(name) == "new\n", "\(result.all)")
  }

  @Test(
    "a replaced file keeps its SELinux label", .needsRootOrUserNamespace, arguments: Writer.allCases
  )
  func existingFile(_ writer: Writer) throws {
    let selinux = try FakeSELinux()
    try host.write("old\n", to: "shadow")
    try selinux.setLabel(Self.customLabel, of: host.path("shadow"))
    try replace("shadow", by: writer, selinux)
    #expect(try selinux.label(of: host.path("shadow")) == Self.customLabel)
  }

  @Test(
    "a new file gets the policy's default label if the policy defines one",
    .needsRootOrUserNamespace,
    arguments: [Writer.write, .install])
  func newFile(_ writer: Writer) throws {
    let selinux = try FakeSELinux()
    for name in ["shadow", "other"] { try replace(name, by: writer, selinux) }
    #expect(try selinux.label(of: host.path("shadow")) == "system_u:object_r:shadow_t:s0")
    #expect(try selinux.label(of: host.path("other")) == FakeSELinux.inheritedLabel)
  }

  @Test(
    "sets no label if SELinux is disabled or the file system does not support per-file labels",
    .needsRootOrUserNamespace, arguments: [(false, "*_t"), (true, "none")])
  func noLabels(isEnabled: Bool, types: String) throws {
    let selinux = try FakeSELinux(isEnabled: isEnabled, types: types)
    for _ in 1...2 { try replace("shadow", by: .install, selinux) }
    #expect(try selinux.label(of: host.path("shadow")) == FakeSELinux.inheritedLabel)
  }

  @Test("a symbolic link gets the policy's default link label")
  func link() throws {
    let selinux = try FakeSELinux()
    let script = renderScript(
      """
      \(ScriptLibrary.selinuxLabel)
      ln -s UTC "$ROOT/new" && helix_keep_label "$ROOT/new" "$ROOT/localtime"
      """)
    #expect(try host.run(.run(script: selinux.enabled(in: script))).status == 0)
    #expect(try selinux.label(of: host.path("new")) == "system_u:object_r:locale_t:s0")
  }

  /// Upgrades an agent and returns the exit status.
  ///
  /// The agent becomes unhealthy if `config` contains `bad`.
  private func upgrade(config: String, _ selinux: FakeSELinux) throws -> Int {
    try host.program(
      "systemctl",
      """
      case "$*" in
      *LoadState*k3s-agent*) echo LoadState=loaded ;;
      \(StartedKubelet.systemctl)
      is-active*) ! grep -q bad "$ROOT/\(Self.config)" ;;
      esac
      """)
    try host.program("journalctl", "echo 'failed to parse kubelet flag: unknown flag: --bad'")
    try host.program("sleep", "true")
    // Make hard links fail, so that backups are copies and lose their label.
    try host.program("ln", #"[ "$1" != -f ] && exec /bin/ln "$@""#)
    for name in ["k3s", "k3s.next"] {
      try host.program(
        name, #"case "$*" in \#(StartedKubelet.k3s) *) echo ready=True ;; esac"#)
    }
    try host.write("kubeconfig", to: "var/lib/rancher/k3s/agent/kubelet.kubeconfig")
    try host.write("old\n", to: Self.config)
    try host.write(config, to: "\(Self.config).next")
    try selinux.setLabel(Self.customLabel, of: host.path(Self.config))

    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let k3s = try K3sCluster(
      #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let restart = K3sRestart(
      node: k3s.node(k3s.agents[0], .agent, at: cluster.placeholderLocation, for: .apply),
      service: "k3s-agent",
      expectedVersion: nil,
      files: [Self.config, Self.binary].map { StagedFile(path: "/\($0)", fingerprint: "new") },
      canRollBack: true, watchSeconds: 0)
    let script = try #require(restart.instruction.script)
      .replacing("/usr/share/selinux/packages/k3s.pp", with: host.path("k3s.pp"))
    return Int(try host.apply([.run(script: selinux.enabled(in: script))]).status)
  }

  @Test(
    "labels the binary and preserves other labels during upgrades and rollbacks",
    arguments: [("good\n", 0), ("bad\n", 81)])
  func restart(config: String, status: Int) throws {
    let selinux = try FakeSELinux()
    #expect(try upgrade(config: config, selinux) == status)
    #expect(try selinux.label(of: host.path(Self.binary)) == FakeSELinux.k3sBinaryLabel)
    #expect(try selinux.label(of: host.path(Self.config)) == Self.customLabel)
  }

  @Test(
    "a labeling failure aborts the upgrade only if the k3s policy is installed",
    arguments: [true, false])
  func unknownType(hasPolicy: Bool) throws {
    if hasPolicy { try host.write("", to: "k3s.pp") }
    let status = try upgrade(config: "good\n", FakeSELinux(types: "special_t"))
    #expect(status == (hasPolicy ? 1 : 0))
    #expect(try host.read(Self.config) == (hasPolicy ? "old\n" : "good\n"))
  }

  @Test("installing k3s sets the SELinux label of the binary")
  func installation() throws {
    let selinux = try FakeSELinux()
    try host.program("k3s", "true")
    let script = selinux.enabled(in: try #require(SELinuxState.labelBinary.script))
    #expect(try host.apply([.run(script: script)]).status == 0)
    #expect(try selinux.label(of: host.path(Self.binary)) == FakeSELinux.k3sBinaryLabel)
  }
}
