import Foundation
import HelixCluster
@testable import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the scripts for Kubernetes objects in a real shell, with a fake kubectl.
@Suite("Kubernetes object scripts")
struct ClusterObjectShellTests {
  private let kubectl = try? FakeKubectl()
  private static let shells = ["sh", "bash", "busybox sh"]

  private func object(
    _ text: String, namespace: String? = "shop"
  ) throws -> ClusterObject {
    let body = try #require(try JSONReader.read(text).mapping)
    let inventory = try K3sCaseCluster("server master-1 server")
    let cluster = try K3sCluster(
      try #require(inventory.inventory.cluster), inventory: inventory.inventory, managed: [])
    return ClusterObject(
      api: ClusterAPI(cluster: cluster, operation: .apply),
      manifest: ManifestObject(
        apiVersion: try #require(body["apiVersion"]?.text), kind: try #require(body["kind"]?.text),
        namespace: namespace, name: try #require(body["metadata"]?.mapping?["name"]?.text),
        body: body, location: inventory.placeholderLocation))
  }

  private let specialCharacterManifest = #"""
    {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"web","annotations":
    {"helix.infra/wait":"false"}},"data":{"a":"it's $HOME `id` $(id) \\ \" \n\nHELIX_MANIFEST\nend"}}
    """#

  @Test(
    "sends special characters to the API unchanged, and strips helix.infra annotations",
    arguments: shells)
  func sendsManifestUnchanged(shell: String) throws {
    let kubectl = try #require(kubectl)
    let object = try object(specialCharacterManifest)
    try kubectl.answer("dry-run", Self.liveObjectJSON)
    #expect(try kubectl.ask(LiveObject.fact(object), in: shell) == .absent(.nothing))
    for verb in ["get", "dry-run"] {
      let arrived = try #require(try JSONReader.read(kubectl.input(of: verb)).mapping)
      #expect(
        arrived["data"]?.mapping?["a"]?.text
          == "it's $HOME `id` $(id) \\ \" \n\nHELIX_MANIFEST\nend")
      #expect(arrived["metadata"]?.mapping?.keys == ["name", "namespace"])
      #expect(arrived["metadata"]?.mapping?["namespace"]?.text == "shop")
    }
    #expect(
      kubectl.calls == [
        "get --ignore-not-found -o json --show-managed-fields -f -",
        "apply --server-side --field-manager=helix-infra --dry-run=server --validate=false -o json"
          + " --show-managed-fields -f -",
      ])
  }

  @Test("adds the helix.infra/applied annotation to an otherwise empty object")
  func emptyObject() throws {
    for (text, isMarked) in [
      (#"{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"a"}}"#, true),
      (#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{}}"#, true),
      (#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{"a":""}}"#, false),
    ] {
      let json = try object(text).json
      #expect(json.contains(#""helix.infra/applied": "true""#) == isMarked, "\(json)")
    }
  }

  @Test("returns an API error together with the live object", arguments: shells)
  func returnsAPIError(shell: String) throws {
    let kubectl = try #require(kubectl)
    try kubectl.answer("get", "{\n  \"kind\": \"ConfigMap\"\n}\n")
    try kubectl.answer("dry-run", "", failing: "error: Apply failed\n- .data.a\n")
    let answer = try kubectl.ask(LiveObject.fact(object(specialCharacterManifest)), in: shell)
    guard case .refused(let live, let message) = answer else {
      Issue.record("\(answer)")
      return
    }
    #expect(live?["kind"]?.text == "ConfigMap")
    #expect(message == "error: Apply failed\n- .data.a")
  }

  @Test("reverts manual changes to an object", arguments: shells)
  func manualChanges(shell: String) throws {
    let kubectl = try #require(kubectl)
    let refusal = """
      error: Apply failed with 2 conflicts: conflicts with "kubectl" with subresource "scale" using apps/v1:
      - .spec.replicas
      conflicts with "kubectl-set" using apps/v1:
      - .spec.template.spec.containers[name="podinfo"].image

      """
    let objectManaging = { (fields: String) in
      "{\n    " + #""kind":"ConfigMap","metadata":{"managedFields":[{"manager":"kubectl","#
        + #""subresource":"scale","fieldsV1":{\#(fields)}}]}"# + "\n}"
    }
    try kubectl.answer("get", Self.list(of: objectManaging(#""f:a":{}"#)))
    try kubectl.answer("dry-run", "", failing: refusal)
    try kubectl.answer("forced-dry-run", objectManaging(""))
    let object = try object(specialCharacterManifest)
    let answer = try kubectl.ask(LiveObject.fact(object), in: shell)
    guard case .present(let live, let after, _) = answer else {
      Issue.record("\(answer)")
      return
    }
    #expect(LiveObject.revertedKubectlCommands(on: live, after: after) == ["kubectl-scale"])
    try kubectl.answer("apply", "", failing: refusal)
    let script =
      renderScript(
        "helix_manifest() { echo '{}'; }\nhelix_force=\n\(ScriptLibrary.kubectl)\n\(ScriptLibrary.serverSideApply)\nhelix_apply"
      )
    #expect(try kubectl.perform(script, in: shell).status == 0)
    #expect(
      kubectl.calls.last == "apply --server-side --field-manager=helix-infra --force-conflicts -f -"
    )
  }

  @Test(
    "does not force an apply if any conflicting field belongs to another program",
    arguments: shells)
  func conflictWithProgram(shell: String) throws {
    let kubectl = try #require(kubectl)
    for other in ["hpa", "kubectl", "helm", "kubectl-edit-not"] {
      try kubectl.answer(
        "apply", "",
        failing: """
          error: Apply failed with 2 conflicts: conflicts with "kubectl-edit" using v1:
          - .data.a
          conflicts with "\(other)" using v1:
          - .data.b

          """)
      let script =
        renderScript(
          "helix_manifest() { echo '{}'; }\nhelix_force=\n\(ScriptLibrary.kubectl)\n\(ScriptLibrary.serverSideApply)\nhelix_apply"
        )
      let result = try kubectl.perform(script, in: shell)
      #expect(result.status == 1 && result.errors.contains(other), "\(result)")
    }
    #expect(!kubectl.calls.contains { $0.contains("--force-conflicts") })
  }

  @Test("a missing kind or namespace is distinguished from an error")
  func missingKindOrNamespace() throws {
    let kubectl = try #require(kubectl)
    let object = try object(specialCharacterManifest)
    try kubectl.answer(
      "dry-run", "", failing: "Error from server (NotFound): namespaces \"shop\" not found\n")
    #expect(try kubectl.ask(LiveObject.fact(object)) == .absent(.namespace))
    let message = "error: … no matches for kind \"Till\" in version \"example.org/v1\"\n"
    try kubectl.answer("get", "", failing: message)
    #expect(try kubectl.ask(LiveObject.fact(object)) == .absent(.kind))
  }

  @Test("does not query a stopped server for an object")
  func stoppedServer() throws {
    let kubectl = try #require(kubectl)
    let object = try object(specialCharacterManifest)
    #expect(throws: Diagnostic.self) {
      try kubectl.ask(LiveObject.fact(object), served: false)
    }
    #expect(kubectl.calls.isEmpty)
  }

  @Test(
    "a rollout is complete when the object's status matches its spec",
    arguments: [
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 2, wanted: 3, updated: 3, all: 3, available: 3, progress: NewReplicaSetAvailable, message: fine",
        true
      ),
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 1, wanted: 3, updated: 3, all: 3, available: 3, progress: NewReplicaSetAvailable, message: stale",
        false
      ),
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 2, wanted: 3, updated: 3, all: 4, available: 3, progress: ReplicaSetUpdated, message: one old pod",
        false
      ),
      (
        "apps/v1 Deployment", "generation: 2, seen: 2, wanted: 3, updated: 3, all: 3, available: 2",
        false
      ),
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 2, wanted: 0, progress: NewReplicaSetAvailable, message: scaled down",
        true
      ),
      ("apps/v1 DaemonSet", "generation: 1, seen: 1, wanted: 4, updated: 4, available: 4", true),
      ("apps/v1 DaemonSet", "generation: 1, seen: 1, wanted: 4, updated: 2, available: 4", false),
      ("apps/v1 DaemonSet", "generation: 1", false),
      (
        "apps/v1 StatefulSet",
        "generation: 1, seen: 1, wanted: 2, updated: 2, ready: 2, now: a, next: b, strategy: RollingUpdate, partition: 0",
        true
      ),
      (
        "apps/v1 StatefulSet",
        "generation: 1, seen: 1, wanted: 2, ready: 2, now: a, next: a, strategy: RollingUpdate",
        true
      ),
      (
        "apps/v1 StatefulSet",
        "generation: 1, seen: 1, wanted: 2, updated: 1, ready: 2, now: a, next: b", false
      ),
      ("batch/v1 Job", "complete: True", true),
      ("batch/v1 Job", "", false),
      ("v1 Namespace", "phase: Active", true),
      ("v1 Namespace", "", false),
      (
        "apiextensions.k8s.io/v1 CustomResourceDefinition", "established: True, accepted: True",
        true
      ),
      ("apiextensions.k8s.io/v1 CustomResourceDefinition", "", false),
    ])
  func rollout(kind: String, state: String, isComplete: Bool) throws {
    let kubectl = try #require(kubectl)
    try kubectl.answer("states", Self.stateLine(of: kind, state))
    let steps = try instructions(kind)
    guard case .wait(let wait) = try #require(steps.first) else {
      Issue.record("the first instruction is not a wait")
      return
    }
    let result = try kubectl.perform(wait.script, stopping: false)
    #expect((result.status == 0) == isComplete, "\(result.output)\(result.errors)")
    #expect(result.errors.isEmpty)
    guard isComplete, case .run(let check)? = steps.dropFirst().first else { return }
    #expect(try kubectl.perform(check).status == 0)
  }

  @Test(
    "a failed rollout stops the wait immediately and reports the reason",
    arguments: [
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 2, wanted: 3, updated: 1, all: 4, available: 3, progress: ProgressDeadlineExceeded, message: image not found"
      ),
      ("batch/v1 Job", "failed: True, reason: BackoffLimitExceeded, message: image not found"),
      (
        "helm.cattle.io/v1 HelmChart",
        "failed: True, reason: BackoffLimitExceeded, message: image not found"
      ),
      (
        "apiextensions.k8s.io/v1 CustomResourceDefinition",
        "accepted: False, message: image not found"
      ),
    ])
  func reportsFailedRollout(kind: String, state: String) throws {
    let kubectl = try #require(kubectl)
    try kubectl.answer("states", Self.stateLine(of: kind, state))
    let steps = try instructions(kind)
    guard case .wait(let wait) = steps[0], case .run(let check) = steps[1] else {
      Issue.record("\(steps)")
      return
    }
    #expect(try kubectl.perform(wait.script, stopping: false).status == 0)
    for shell in Self.shells {
      let result = try kubectl.perform(check, in: shell)
      #expect(result.status == 1 && result.errors.contains("image not found"))
    }
  }

  @Test(
    "distinguishes an unfinished rollout from a finished rollout with unavailable pods",
    arguments: [
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 2, wanted: 3, updated: 1, all: 4, available: 3, progress: ProgressDeadlineExceeded, message: no image",
        "no image"
      ),
      (
        "apps/v1 Deployment",
        "generation: 2, seen: 2, wanted: 3, updated: 3, all: 3, available: 1, progress: NewReplicaSetAvailable, message: fine",
        nil
      ),
      (
        "apps/v1 Deployment", "generation: 2, seen: 2, wanted: 3, updated: 3, all: 3, available: 3",
        nil
      ),
      (
        "apps/v1 DaemonSet", "generation: 2, seen: 2, wanted: 3, updated: 1, available: 3",
        "1 of 3 pods updated"
      ),
      ("apps/v1 DaemonSet", "generation: 2, seen: 2, wanted: 3, updated: 3, available: 2", nil),
      (
        "apps/v1 StatefulSet",
        "generation: 2, seen: 2, wanted: 3, updated: 1, ready: 2, now: a, next: b",
        "1 of 3 pods updated"
      ),
      (
        "apps/v1 StatefulSet",
        "generation: 2, seen: 2, wanted: 3, updated: 2, ready: 2, now: b, next: b, all: 3", nil
      ),
      (
        "apps/v1 StatefulSet",
        "generation: 2, seen: 2, wanted: 3, updated: 1, all: 3, ready: 2, now: a, next: b, partition: 2",
        nil
      ),
      (
        "apps/v1 StatefulSet",
        "generation: 2, seen: 2, wanted: 3, updated: 1, all: 3, ready: 2, now: a, next: b, partition: 1",
        "1 of 2 pods updated, 2 of 3 ready"
      ),
      (
        "apps/v1 StatefulSet",
        "generation: 2, seen: 2, wanted: 3, updated: 1, all: 3, ready: 3, now: a, next: b, partition: 2",
        nil
      ),
      ("batch/v1 Job", "failed: True, reason: BackoffLimitExceeded, message: no image", "no image"),
      ("batch/v1 Job", "", nil),
      (
        "apps/v1 StatefulSet",
        "generation: 2, seen: 2, wanted: 3, updated: 1, ready: 0, now: a, next: a, all: 1",
        "1 of 3 pods updated"
      ),
      ("helm.cattle.io/v1 HelmChart", "", "not complete"),
      ("helm.cattle.io/v1 HelmChart", "complete: True", nil),
    ])
  func unfinishedRollout(kind: String, state: String, expected: String?) throws {
    let kubectl = try #require(kubectl)
    let fact = LiveObject.fact(try object(of: kind))
    try kubectl.answer("get", Self.list(of: Self.liveObjectJSON))
    try kubectl.answer("dry-run", Self.liveObjectJSON)
    for shell in Self.shells {
      try kubectl.answer("states", Self.stateLine(of: kind, state))
      guard case .same(let reported) = try kubectl.ask(fact, in: shell) else {
        Issue.record("the object is not reported as unchanged")
        return
      }
      #expect(
        (reported == nil) == (expected == nil) && (reported ?? "").contains(expected ?? ""),
        "\(reported ?? "")")
    }
    try kubectl.answer("states", "", failing: "gone")
    #expect(try kubectl.ask(fact) == .same(unfinished: nil))
  }

  /// The kubectl output for a single object, which is not wrapped in a List.
  private static let liveObjectJSON = "{\n    \"a\": \"same\\nlive\"\n}"

  private static func list(of object: String) -> String {
    let lines = object.split(separator: "\n").map { "        \($0)" }
    return
      "{\n    \"items\": [\n\(lines.joined(separator: "\n"))\n    ],\n    \"kind\": \"List\"\n}\n"
  }

  @Test("a resumed run waits for a failed Deployment to recover, but not for a failed Job")
  func repeatedWait() throws {
    for (kind, count) in [("apps/v1 Deployment", 1), ("batch/v1 Job", 2)] {
      let rollout = try #require(try object(of: kind).rollout)
      #expect(rollout.instructions("it", within: 10, resuming: true).count == count)
    }
  }

  @Test("waits for a HelmChart's install Job")
  func waitsForInstallJob() throws {
    let kubectl = try #require(kubectl)
    guard case .wait(let wait) = try instructions("helm.cattle.io/v1 HelmChart")[0] else {
      Issue.record("the first instruction is not a wait")
      return
    }
    _ = try kubectl.perform(wait.script, stopping: false)
    #expect(try kubectl.input(of: "states").contains(#""name":"helm-install-web""#))
  }

  @Test(
    "skips the rollout wait if an object has nothing to roll out or sets helix.infra/wait to false",
    arguments: [
      #"{"apiVersion":"apps/v1","kind":"DaemonSet","metadata":{"name":"a"},"spec":{"updateStrategy":{"type":"OnDelete"}}}"#,
      #"{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"a"},"spec":{"suspend":true}}"#,
      #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}"#,
      #"{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"a","annotations":{"helix.infra/wait":"false"}}}"#,
    ])
  func noWait(text: String) throws {
    let object = try object(text)
    #expect(!object.options.waitsUntilReady || ObjectRollout(of: object.manifest) == nil)
  }

  /// Returns the kubectl output for an object whose state is given as `name: value, …`.
  private static func stateLine(of kind: String, _ state: String) -> String {
    let name =
      kind.hasSuffix("HelmChart")
      ? "Job/shop/helm-install-web" : "\(kind.split(separator: " ")[1])/shop/web"
    return StateRow.object(name, StateRow.values(in: state)) + "\n"
  }

  private func object(of kind: String) throws -> ClusterObject {
    let words = kind.split(separator: " ")
    return try object(
      #"{"apiVersion":"\#(words[0])","kind":"\#(words[1])","metadata":{"name":"web"}}"#)
  }

  private func instructions(_ kind: String) throws -> [Instruction] {
    try #require(try object(of: kind).rollout).instructions("it", within: 10)
  }
}
