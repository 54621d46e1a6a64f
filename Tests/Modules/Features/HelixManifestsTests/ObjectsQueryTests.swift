import Foundation
import HelixCluster
@testable import HelixManifests
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs batched queries against a kubectl stub.
///
/// Like kubectl, the stub fails if any object in the batch fails.
@Suite("batched object queries")
struct ObjectsQueryTests {
  /// The state of an object in the fake cluster.
  private enum State: String, CaseIterable {
    case absent, same, differs, going, refused, edited, taken, left
    case kindMissing = "no-kind"
    case namespaceMissing = "no-namespace"
  }

  private let kubectl = try? FakeKubectl(program: Self.kubectlScript)

  private func object(_ number: Int, _ state: State) throws -> ClusterObject {
    let inventory = try K3sCaseCluster("server master-1 server")
    let cluster = try K3sCluster(
      try #require(inventory.inventory.cluster), inventory: inventory.inventory, managed: [])
    let name = "\(state.rawValue)-\(number)"
    let (version, kind) =
      switch state {
      case .left: ("apps/v1", "Deployment")
      case .kindMissing: ("example.org/v1", "Till")
      default: ("v1", "ConfigMap")
      }
    let force = state == .taken ? #","annotations":{"helix.infra/force-conflicts":"true"}"# : ""
    let text =
      #"{"apiVersion":"\#(version)","kind":"\#(kind)","metadata":{"name":"\#(name)"\#(force)},"#
      + #""data":{"a":"it's \#(number)\\n\tlive"}}"#
    return ClusterObject(
      api: ClusterAPI(cluster: cluster, operation: .apply),
      manifest: ManifestObject(
        apiVersion: version, kind: kind,
        namespace: state == .namespaceMissing ? "gone" : "shop", name: name,
        body: try #require(try JSONReader.read(text).mapping),
        location: inventory.placeholderLocation))
  }

  private func expect(_ live: LiveObject, _ state: State) {
    let matches =
      switch (state, live) {
      case (.absent, .absent(.nothing)), (.same, .same(unfinished: nil)),
        (.kindMissing, .absent(.kind)), (.namespaceMissing, .absent(.namespace)):
        true
      case (.left, .same(let unfinished)):
        unfinished?.contains("1 of 3 pods updated") == true
      case (.differs, .present(let live, let after, nil)),
        (.edited, .present(let live, let after, nil)),
        (.taken, .present(let live, let after, nil)):
        live["data"] == nil && after["data"] != nil
      case (.going, .present(let live, _, nil)): LiveObject.isTerminating(live)
      case (.refused, .refused(let live, let message)):
        live != nil && message.hasPrefix("Error from server (Invalid)")
      default: false
      }
    #expect(matches, "\(state): \(live)")
  }

  @Test("each object in a batch gets its own result", arguments: ["sh", "bash", "busybox sh"])
  func mixedStates(shell: String) throws {
    let kubectl = try #require(kubectl)
    var random = SeededGenerator(seed: 20)
    for size in cases([1, 2, 3, 9], long: [30]) {
      let states = (0..<size).map { _ in State.allCases.randomElement(using: &random)! }
      let objects = try states.enumerated().map { try object($0.offset, $0.element) }
      let answers = try kubectl.ask(objects.map(LiveObject.fact), in: shell)
      for (answer, state) in zip(answers, states) { expect(answer, state) }
    }
  }

  @Test("batches the get and dry-run calls for all objects")
  func batchesKubectlCalls() throws {
    let kubectl = try #require(kubectl)
    let states = [State.same, .absent, .differs, .edited, .going]
    let objects = try (0..<100).map { try object($0, states[$0 % states.count]) }
    _ = try kubectl.ask(objects.map(LiveObject.fact))
    // One get, one dry run, and a forced dry run for the manually edited objects.
    #expect(kubectl.calls.count == 3, "\(kubectl.calls)")
    let all = try objects + [object(100, .refused), object(101, .kindMissing), object(102, .left)]
    _ = try kubectl.ask(all.map(LiveObject.fact))
    #expect(kubectl.calls.count < 40, "\(kubectl.calls.count)")
  }

  @Test("does not query a stopped server")
  func stoppedServer() throws {
    let kubectl = try #require(kubectl)
    #expect(throws: Diagnostic.self) {
      try kubectl.ask([LiveObject.fact(object(1, .same))], served: false)
    }
    #expect(kubectl.calls.isEmpty)
  }

  private static func kubectlScript(_ root: String) -> String {
    #"""
    #!/usr/bin/env python3
    import json, sys
    words = " ".join(sys.argv[3:])
    with open("\#(root)/calls", "a") as calls:
        print(words, file=calls)
    if "--raw" in words:
        sys.exit()
    text, objects = sys.stdin.read(), []
    while text.strip():
        value, end = json.JSONDecoder().raw_decode(text)
        objects.append(value)
        text = text[end:].lstrip()

    def stored(one, state, **more):
        """As a server shows it, with managed fields and all."""
        meta = {"name": one["metadata"]["name"], "namespace": one["metadata"]["namespace"], "uid": state}
        if state.startswith("going"):
            meta["deletionTimestamp"] = "now"
        return {"apiVersion": one["apiVersion"], "kind": one["kind"], "metadata": meta, **more}

    found, errors = [], []
    for one in objects:
        name = one["metadata"]["name"]
        state = name.rpartition("-")[0]
        if state == "no-kind":
            errors.append(f'resource mapping not found for name: "{name}" namespace: "shop" from "STDIN": '
                          'no matches for kind "Till" in version "example.org/v1"\nensure CRDs are installed first')
        elif "jsonpath" in words:
            print(f"Deployment/shop/{name}|2|2|3|1|4|3||||||ProgressDeadlineExceeded||||||||||||||no image")
        elif words.startswith("get"):
            if state not in ("absent", "no-namespace"):
                same = state in ("same", "left")
                found.append(stored(one, name, **({"data": one.get("data")} if same else {})))
        elif state == "no-namespace":
            errors.append('Error from server (NotFound): namespaces "gone" not found')
        elif state == "refused":
            errors.append(f'Error from server (Invalid): ConfigMap "{name}" is invalid: data: Forbidden')
        elif state in ("edited", "taken") and "--force-conflicts" not in words:
            manager = {"edited": "kubectl-edit", "taken": "hpa"}[state]
            errors.append(f'error: Apply failed with 1 conflict: conflict with "{manager}" using v1: .data.a')
        else:
            found.append(stored(one, name, data=one.get("data")))
    if errors:
        print("\n".join(errors), file=sys.stderr)
        sys.exit(1)
    if "jsonpath" not in words and found:
        alone = len(found) == 1 and not words.startswith("get")
        print(json.dumps(found[0] if alone else {"apiVersion": "v1", "items": found, "kind": "List"}, indent=4))
    """#
  }
}
