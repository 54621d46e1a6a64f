import HelixApp
import HelixCluster
import HelixModel
@testable import HelixRollout
import HelixSpec
import TestSupport
import Testing

@Suite("the suggested fix for an upgrade that skips a minor version")
struct UpgradeHintTests {
  private func cluster(adding lines: String) throws -> K3sCluster {
    let directory = try ScratchFolder()
    try directory.write("[master]\nm1\n[worker]\nw1\n", to: "hosts.ini")
    try directory.write(
      """
      cluster: home
      k3s:
        version: v1.31.14+k3s1
        servers: master
        agents: worker
        token: { secret: k3s-token }
      \(lines)

      """, to: "cluster.yaml")
    let inventory = try Project.inventory(directory.path, reader: DiskSourceReader())
    return try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
  }

  private func nextHop(_ cluster: K3sCluster) throws -> UpgradePath.Next {
    UpgradePath.next(
      servers: [.init("m1", try #require(K3sVersion("v1.28.15+k3s1")))], agents: [],
      wanted: cluster.version, by: .inventory(through: cluster.upgrade?.intermediateVersions))
  }

  /// Returns the suggested fix for a refused upgrade, starting at the text `key`.
  private func hint(for cluster: K3sCluster, from key: String) throws -> String {
    guard case .refused(let diagnostic) = try nextHop(cluster) else {
      throw Diagnostic("not refused")
    }
    let remedy = try #require(diagnostic.remedy?.text)
    return String(remedy[try #require(remedy.firstRange(of: key), "\(remedy)").lowerBound...])
  }

  private func expectOnlyPathDiffers(_ before: K3sCluster, _ after: K3sCluster) throws {
    #expect(after.upgradesOverSSH == before.upgradesOverSSH)
    let running = K3sVersion("v1.28.15+k3s1")
    #expect(after.agentConcurrency(from: running) == before.agentConcurrency(from: running))
    #expect(
      K3sNodeRole.allCases.map(after.cordonsDuringUpgrade)
        == K3sNodeRole.allCases.map(before.cordonsDuringUpgrade))
    guard case .hop(let hop) = try nextHop(after) else { throw Diagnostic("still refused") }
    #expect(hop.description == "hop 1 of 3")
  }

  @Test("the suggested upgrade section preserves the strategy, concurrency and cordon settings")
  func withoutUpgradeSection() throws {
    let before = try cluster(adding: "")
    try expectOnlyPathDiffers(
      before, try cluster(adding: try hint(for: before, from: "upgrade: {")))
  }

  @Test("the suggested upgrade path includes the versions that are already listed")
  func withUpgradeSection() throws {
    let section = "upgrade:\n  strategy: ssh\n  "
    let before = try cluster(adding: section + "through: [v1.30.14+k3s2]")
    let list = try hint(for: before, from: "through: [").prefix { $0 != "]" }
    try expectOnlyPathDiffers(before, try cluster(adding: "\(section)\(list)]"))
  }
}
