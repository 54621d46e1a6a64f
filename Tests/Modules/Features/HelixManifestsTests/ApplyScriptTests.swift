import HelixKubernetes
@testable import HelixManifests
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("kubectl calls before and after an apply")
struct ApplyScriptTests {
  private let kubectl: FakeKubectl

  init() throws { kubectl = try FakeKubectl() }

  @Test(
    "the apply script runs the expected kubectl commands for new and existing objects",
    arguments: [
      (["preparation": "skipIfExists"], true, "get"),
      (["preparation": "skipIfExists"], false, "get apply"),
      (["preparation": "removeAnnotationIfExists"], true, "get annotate apply"),
      (["preparation": "removeAnnotationIfExists"], false, "get apply"),
      (["preparation": "removeAnnotation", "strategy_patch": "{}"], true, "annotate patch apply"),
      (["left_path": "{.data.left}"], true, "get"),
      (["left_path": "{.data.left}"], false, "get apply"),
    ])
  func preparation(inputs: [String: String], isFound: Bool, verbs: String) throws {
    let script = renderScript(
      .applyObject(
        force: "", leftPath: inputs["left_path"] ?? "",
        preparation: inputs["preparation"] ?? "nothing",
        strategyPatch: inputs["strategy_patch"] ?? "", completionPatch: "",
        object: try WaitCase.manifest("v1 Pod").library))
    try kubectl.answer("get", isFound ? "found" : "")
    #expect(try kubectl.perform("exec </dev/null\n\(script)").status == 0)
    let calls = kubectl.calls.map { words(of: $0.replacing("-n kube-system ", with: ""))[0] }
    #expect(calls == words(of: verbs))
  }

  @Test("applies nothing if the record of handed-over objects cannot be read")
  func unreadableRecord() throws {
    let script = renderScript(
      .applyObject(
        force: "", leftPath: "{.data.left}", preparation: "nothing", strategyPatch: "",
        completionPatch: "", object: try WaitCase.manifest("v1 Pod").library))
    try kubectl.answer("get", "", failing: "etcdserver: leader changed")
    #expect(try kubectl.perform("exec </dev/null\n\(script)").status != 0)
    #expect(kubectl.calls.count == 1)
  }

  @Test("skips a Secret at apply time if it was handed over to another manager")
  func handedOverSecret() throws {
    let script = renderScript(
      .applySecret(namespace: "a", name: "b", existing: "replace", leftPath: "{.data.left}"))
    try kubectl.answer("get", "found")
    #expect(try kubectl.perform("exec </dev/null\n\(script)").status == 0)
    #expect(kubectl.calls.count == 1)
  }

  @Test("a HelmChart gets the unmanaged annotation before its phase is marked as ready")
  func unmanagedChart() throws {
    let objects = try ["helm.cattle.io/v1 HelmChart", "v1 Pod"].map { try WaitCase.manifest($0) }
    try kubectl.answer("get", "found")
    let script = try #require(PhaseRecord.markReady("network", leaving: objects).script)
    #expect(try kubectl.perform(script).status == 0)
    let changes = kubectl.calls.filter { !$0.contains(" get ") }
    try #require(changes.count == 2)
    #expect(
      changes[0] == "-n shop annotate --overwrite helmchart.helm.cattle.io web"
        + " helmcharts.helm.cattle.io/unmanaged=true")
    #expect(changes[1].contains(#"{"data":{"ready.network":"network","left."#))
    #expect(changes[1].contains(#":"pod__shop__web"}}"#))
  }
}
