import HelixK3s
@testable import HelixK3sOps
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("mounts that block an uninstall", .needsRootOrUserNamespace)
struct BlockingMountsTests {
  @Test(
    "the plan and the uninstall script agree on which mounts block an uninstall",
    arguments: [
      ("/var/lib/rancher/k3s/storage/my share", true), ("/etc/rancher/k3s/certs", true),
      ("/var/lib/kubelet/other", true), ("/var/lib/kubelet/pods/a/volumes/b", false),
      ("/var/lib/kubelet/plugins/csi/a", false), ("/run/k3s/containerd/a/rootfs", false),
      ("/var/lib/rancher/k3s/agent/containerd/tmpmounts/a", false),
      ("/var/lib/rancher/k3s/agent/containerd/stargz/snapshots/1/fs", false),
      ("/var/lib/rancher/k3s-backups", false),
    ])
  func agreesWithUninstall(path: String, isBlocking: Bool) throws {
    let host = try ShellHost.withSystemd()
    try host.write("", to: "etc/rancher/node/password")
    let result = try host.applyIsolated(
      """
      mkdir -p share '\(path)'; mount --bind share '\(path)'
      (set +eu; \(BlockingMounts.fact.request.command)) >answer
      \(try #require(NodeScripts.uninstallInstruction(.agent).script))
      """)
    let mounts = try BlockingMounts.fact.parse(FactAnswer(status: 0, output: host.read("answer")))
    #expect(mounts.map { $0.hasSuffix(path) } == (isBlocking ? [true] : []))
    #expect(result.status == (isBlocking ? 78 : 0), "\(result.all)")
  }
}
