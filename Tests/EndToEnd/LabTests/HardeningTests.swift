import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("the hardening guide")
  struct HardeningTests {
    private static let policy = "/etc/rancher/k3s/audit.yaml"
    private let workingCopy: WorkingCopy

    init() throws {
      workingCopy = try WorkingCopy(try Lab.acquire())
      try workingCopy.writeInventory(servers: 3, agents: 1)
    }

    @Test("runs the example, rolls back a broken audit policy, and applies a valid one", .long)
    func auditPolicy() throws {
      workingCopy.lab.reusableCluster = ""
      try useExample()
      try workingCopy.formCluster()
      try workingCopy.expectEmptyPlan()
      let pod = try workingCopy.lab.shell(
        "master-1", "k3s kubectl run test --image=busybox --privileged --dry-run=server")
      #expect(pod.all.contains("violates PodSecurity"), "\(pod.all)")
      try expectAuditLevel("Metadata")
      let (policies, starts) = (try policies(), try startTimes())
      #expect(policies["worker-1"] == "", "\(policies)")

      try useExample(firstRule: "{ level: Everything }, ")
      let broken = try workingCopy.helix("apply", "--auto-approve")
      let isRolledBack = broken.all.contains(/was rolled back|rolled back on/)
      try #require(broken.status != 0 && isRolledBack, "\(broken.all)")
      try expectInManual(broken.all, as: "hardening")
      #expect(try startTimes().count { starts[$0.key] != $0.value } == 1, "\(broken.all)")
      #expect(try self.policies() == policies)

      try useExample(firstRule: "{ level: Request, namespaces: [probe] }, ")
      try workingCopy.apply()
      try expectAuditLevel("Request")
      #expect(try startTimes()["worker-1"] == starts["worker-1"])
      try workingCopy.expectEmptyPlan()
    }

    /// Overlays cluster.yaml with the guide's example.
    private func useExample(firstRule: String = "") throws {
      let guide = try String(
        contentsOf: repository.appending(path: "docs/guides/hardening.md"), encoding: .utf8)
      let lines = guide.components(separatedBy: "\n").drop { $0 != "```yaml" }.dropFirst()
      let example = lines.prefix { $0 != "```" }.map { "  \($0)\n" }.joined()
      try #require(example.contains("rules: ["))
      try workingCopy.write(
        "helix_cluster:\n" + example.replacing("rules: [", with: "rules: [\(firstRule)"),
        to: "inventory/group_vars/k3s_cluster.yaml")
    }

    /// Expects every server to log a new request at the given level.
    private func expectAuditLevel(_ level: String) throws {
      let path = "/api/v1/namespaces/probe/configmaps/\(level.lowercased())"
      for server in workingCopy.hosts.prefix(workingCopy.size.servers) {
        let logged = try workingCopy.lab.shell(
          server,
          "k3s kubectl get --raw \(path); sleep 2; grep -F \(path) /var/lib/rancher/k3s/server/logs/audit.log"
        )
        #expect(logged.output.contains("\"level\":\"\(level)\""), "\(server): \(logged.all)")
      }
    }

    /// Returns the checksums of each node's policy, including staged files and backups.
    private func policies() throws -> [String: String] {
      try workingCopy.runOnAllHosts("sha256sum \(Self.policy)* 2>/dev/null")
    }

    private func startTimes() throws -> [String: String] {
      try workingCopy.runOnAllHosts("systemctl show -p ActiveEnterTimestampMonotonic k3s k3s-agent")
    }
  }
}
