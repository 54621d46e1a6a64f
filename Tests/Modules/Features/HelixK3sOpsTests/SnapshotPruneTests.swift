import HelixK3sOps
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("pruning snapshots")
struct SnapshotPruneTests {
  @Test("prunes snapshots separately for each server that saved them, even if they are on one host")
  func copies() throws {
    var scenario = try K3sScenario("server master-1 server", "server master-2 server")
    scenario.cluster.operation = PruneSnapshots(name: "before", keep: 1)
    scenario.answers["master-1/k3s-snapshots"] = "asked\n"
    scenario.answers["master-2/k3s-snapshots"] = """
      snapshot matches 7 1 /snapshots/before-master-2-1
      snapshot matches 7 2 /snapshots/before-master-1-2
      snapshot matches 7 3 /snapshots/before-master-1-3
      snapshot matches 7 0 /snapshots/before-reset-master-1-0
      asked

      """
    let scripts = try scenario.plan().graph.steps.flatMap(\.instructions).compactMap(\.script)
    #expect(scripts == ["rm -f -- /snapshots/before-master-1-2"])
  }

  @Test("prunes the snapshots that were saved with an S3 config Secret")
  func uniqueNames() throws {
    var scenario = try K3sScenario("server master-1 server")
    scenario.cluster.operation = PruneSnapshots(name: "kept", keep: 1)
    scenario.answers["master-1/k3s-snapshots"] = """
      snapshot matches 7 0 /snapshots/kept-master-1-other-master-1-0
      snapshot unknown 7 1 /snapshots/kept-master-1-1-master-1-1.zip
      snapshot matches 7 2 /snapshots/kept-master-1-2
      asked

      """
    let scripts = try scenario.plan().graph.steps.flatMap(\.instructions).compactMap(\.script)
    #expect(scripts == ["rm -f -- /snapshots/kept-master-1-1-master-1-1.zip"])
  }

  @Test("keeps the newest snapshot if an older one was uploaded later")
  func uploadedSnapshot() throws {
    var scenario = try K3sScenario("server master-1 server")
    scenario.cluster.operation = PruneSnapshots(name: "kept", keep: 1)
    scenario.answers["master-1/k3s-snapshots"] = """
      snapshot unknown 7 1766200009 /snapshots/kept-master-1-1766200001.zip
      snapshot matches 7 1766200002 /snapshots/kept-master-1-1766200002
      asked

      """
    let scripts = try scenario.plan().graph.steps.flatMap(\.instructions).compactMap(\.script)
    #expect(scripts == ["rm -f -- /snapshots/kept-master-1-1766200001.zip"])
  }
}
