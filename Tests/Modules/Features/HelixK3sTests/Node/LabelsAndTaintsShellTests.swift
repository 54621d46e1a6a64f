import Foundation
import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the scripts that label and taint nodes in a real shell, with a fake kubectl.
@Suite("node label and taint scripts")
struct LabelsAndTaintsShellTests {
  private let kubectl = try? FakeKubectl()

  private func fixtureScripts(_ name: String) throws -> [String] {
    let fixture = try #require(K3sCase.all.first { $0.name == name })
    let plan = try planCluster(fixture.cluster, fixture.observation())
    return plan.graph.steps.filter { $0.id.address.kind == K3sLabelsAndTaints.kind }
      .flatMap(\.instructions).compactMap { instruction in
        if case .run(let script) = instruction { script } else { nil }
      }
  }

  @Test(
    "updates the tracking annotation before and after changing labels and taints",
    arguments: ["sh", "busybox sh"])
  func annotationUpdateOrder(shell: String) throws {
    let kubectl = try #require(kubectl)
    try kubectl.answer("get", "node.kubernetes.io/unreachable:NoExecute\ngone:NoSchedule\n")
    let script = try #require(try fixtureScripts("labels-and-taints-differ").first)
    let result = try kubectl.perform(script, in: shell)
    #expect(result.status == 0, "\(result.errors)")
    #expect(
      kubectl.calls.filter { !$0.hasPrefix("get") } == [
        "annotate node worker-1 --overwrite helix.infra/marks=label/old,label/tier,label/zone,"
          + "taint/gone:NoSchedule,taint/gpu:NoSchedule",
        "label node worker-1 --overwrite tier=web zone=east old-",
        "taint node worker-1 --overwrite gpu=yes:NoSchedule spare:NoExecute",
        "taint node worker-1 gone:NoSchedule-",
        "annotate node worker-1 --overwrite helix.infra/marks=label/tier,label/zone,"
          + "taint/gpu:NoSchedule,taint/spare:NoExecute",
      ])
  }

  @Test("a taint that is already gone is not removed again")
  func skipsAlreadyRemovedTaint() throws {
    let kubectl = try #require(kubectl)
    try kubectl.answer("get", "node.kubernetes.io/unreachable:NoExecute\n")
    let result = try kubectl.perform(
      try #require(try fixtureScripts("labels-and-taints-differ").first))
    #expect(result.status == 0)
    #expect(!kubectl.calls.contains { $0.hasSuffix("gone:NoSchedule-") })
  }

  @Test("removing the last label also removes the tracking annotation")
  func removesLastLabel() throws {
    let kubectl = try #require(kubectl)
    _ = try kubectl.perform(
      try #require(try fixtureScripts("labels-and-taints-no-longer-declared").first))
    #expect(
      kubectl.calls == [
        "label node worker-1 --overwrite zone-",
        "annotate node worker-1 --overwrite helix.infra/marks-",
      ])
  }

  @Test("parses labels and taints in every form that k3s accepts")
  func settingFormats() {
    var settings = K3sSettings()
    settings["node-label"] = .list(["a=1,b=", "c"])
    settings["node-taint"] = .text("k=v:NoSchedule,e:NoExecute")
    let marks = LabelsAndTaints(settings)
    #expect(marks.labels == ["a": "1", "b": "", "c": ""])
    #expect(
      marks.taints == [
        .init(key: "k", effect: "NoSchedule"): "v", .init(key: "e", effect: "NoExecute"): "",
      ])
  }

  @Test("reads only managed labels and taints, and rejects incomplete output")
  func parsesLiveState() throws {
    var settings = K3sSettings()
    settings["node-label"] = .text("a=1")
    let fact = LiveLabelsAndTaints.fact(["n": LabelsAndTaints(settings)])
    let row =
      #"node\#tn\#tlabel/b\#t{"a":"0","b":"2","os":"linux"}\#t[{"key":"k","effect":"NoExecute"}]"#
    let other = "node\tforeign\t\t{\"a\":\"1\"}\t"
    let read = try fact.parse(
      FactAnswer(status: 0, output: "\(row)\n\(other)\nanswered\n"))
    #expect(read?.keys.sorted() == ["n"])
    #expect(read?["n"]?.managedEntries.labels == ["a": "0", "b": "2"])
    #expect(read?["n"]?.managedEntries.taints == [:])
    #expect(try fact.parse(FactAnswer(status: 0, output: "silent\n")) == nil)
    #expect(throws: Diagnostic.self) { try fact.parse(FactAnswer(status: 0, output: row + "\n")) }
  }
}
