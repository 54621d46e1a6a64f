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

/// Runs the scripts that track and prune objects in a real shell, with a fake kubectl.
@Suite("object pruning scripts")
struct PruningShellTests {
  private let kubectl = try? FakeKubectl()
  private let sourceLocation = HelixModel.SourceLocation(file: "a", line: 1, column: 1)

  private var cluster: K3sCaseCluster {
    get throws {
      var cluster = try K3sCaseCluster("server master-1 server")
      cluster.objects = []
      return cluster
    }
  }

  private func object(_ value: String) throws -> ManifestObject {
    try #require(AppliedObjects.object(value))
  }

  @Test("object keys are unique and valid as ConfigMap keys")
  func keys() throws {
    let values = [
      "v1 Namespace - a", "v1 ConfigMap a b", "v1 ConfigMap a.b c", "v1 ConfigMap a b.c",
      "rbac.authorization.k8s.io/v1 ClusterRole - system:a",
      "rbac.authorization.k8s.io/v1 ClusterRole - system_3aa",
      "rbac.authorization.k8s.io/v1 Role a__b c", "rbac.authorization.k8s.io/v1 Role a b__c",
      "v1 ConfigMap a \(String(repeating: "x", count: 253))",
      "v1 ConfigMap a \(String(repeating: "x", count: 252))y",
    ]
    let keys = try values.map { AppliedObjects.key(of: try object($0)) }
    #expect(Set(keys).count == keys.count)
    for key in keys {
      #expect(key.utf8.count <= 253)
      #expect(key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) })
    }
    #expect(try values.map { AppliedObjects.value(of: try object($0)) } == values)
  }

  @Test(
    "determines an object's ownership from its field managers",
    arguments: ["sh", "bash", "busybox sh"])
  func ownership(shell: String) throws {
    let kubectl = try #require(kubectl)
    let fact = AppliedObjects.fact(wanted: ["configmap__a__b"])
    let data = #"{"configmap__a__b":"v1 ConfigMap a b","namespace____old":"v1 Namespace - old"}"#
    try kubectl.answer("states", "record helix-infra-manifests \(data)\n")
    try kubectl.answer("get", "v1 Namespace old / global: argocd/Apply helix-infra/Update\n")
    #expect(try kubectl.ask(fact, in: shell).stale == ["namespace____old": .others])
    #expect(
      try kubectl.input(of: "get")
        == #"{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"old"}}"# + "\n")
    #expect(kubectl.calls.count == 2)
    for (owners, word) in [
      ("uid helix-infra/Apply k3s/Update", "ours"),
      ("uid argocd/Apply helix-infra/Update", "others"),
      ("", "gone"), ("uid", "others"),
    ] {
      try kubectl.answer("get", owners)
      let script =
        renderScript(
          "\(ScriptLibrary.kubectl)\n\(ScriptLibrary.objectOwnership)\nhelix_ownership v1 Namespace - old"
        )
      #expect(try kubectl.perform(script, in: shell).output == word + "\n")
    }
    try kubectl.answer("get", "", failing: "error: no matches for kind \"X\" in version \"y/v1\"")
    let script =
      renderScript(
        "\(ScriptLibrary.kubectl)\n\(ScriptLibrary.objectOwnership)\nhelix_ownership y/v1 X a b")
    #expect(try kubectl.perform(script, in: shell).output == "gone\n")
    try kubectl.answer("get", "", failing: "Unable to connect to the server")
    #expect(try kubectl.perform(script, in: shell).output == "unknown\n")
  }

  @Test("an empty list of tracked objects is valid, but an unreachable server is an error")
  func emptyRecord() throws {
    let kubectl = try #require(kubectl)
    let fact = AppliedObjects.fact(wanted: [])
    #expect(try kubectl.ask(fact) == AppliedObjects(entries: [:], stale: [:]))
    #expect(throws: Diagnostic.self) { try kubectl.ask(fact, served: false) }
    try kubectl.answer("states", "", failing: "Unable to connect to the server")
    #expect(throws: Diagnostic.self) { try kubectl.ask(fact) }
  }

  @Test("an object is deleted only if helix-infra still manages it")
  func deletion() throws {
    let kubectl = try #require(kubectl)
    let scripts = try removalScripts("v1 ConfigMap a b")
    try kubectl.answer("get", "uid helix-infra/Apply")
    #expect(try kubectl.perform(scripts[0]).status == 0)
    #expect(kubectl.calls.contains("delete --ignore-not-found --wait=false -f -"))
    #expect(try kubectl.input(of: "delete").contains(#""name":"b","namespace":"a""#))
    #expect(try kubectl.perform(scripts[1], stopping: false).status != 0)
    let other = try FakeKubectl()
    try other.answer("get", "uid argocd/Apply")
    #expect(try other.perform(scripts[0]).status == 0)
    #expect(!other.calls.contains { $0.hasPrefix("delete") })
    #expect(try other.perform(scripts[1], stopping: false).status == 0)
    try other.answer("get", "", failing: "Unable to connect to the server")
    #expect(try other.perform(scripts[0]).status == 1)
  }

  @Test("a batch deletes nothing and fails if it cannot read an object")
  func unreadableBatch() throws {
    let kubectl = try #require(kubectl)
    let work = ObjectBatch.removal(
      of: try object("v1 ConfigMap a b"), deletion: .run(script: ""), wait: .run(script: ""),
      untracking: .run(script: ""))
    let change = try #require(work.change)
    try kubectl.answer("get", "", failing: "Unable to connect to the server")
    #expect(try kubectl.perform("exec <<'END'\n\(change.input)\nEND\n\(change.script)").status == 1)
    #expect(kubectl.calls.map { $0.prefix(4) } == ["get "])
  }

  @Test("removes only the deleted object's key from the tracking ConfigMap")
  func removesRecordEntry() throws {
    let kubectl = try #require(kubectl)
    _ = try kubectl.perform(
      try removalScripts("rbac.authorization.k8s.io/v1 ClusterRole - system:a")[2])
    #expect(
      kubectl.calls == [
        "-n kube-system patch configmap helix-infra-manifests --type=merge"
          + " --field-manager=helix-infra -p"
          + #" {"data":{"clusterrole.rbac.authorization.k8s.io____system_3aa":null}}"#
      ])
  }

  private func removalScripts(_ value: String) throws -> [String] {
    let cluster = try K3sCluster(
      try #require(try cluster.inventory.cluster), inventory: try cluster.inventory, managed: [])
    let record = AppliedObjectsConfigMap(
      api: ClusterAPI(cluster: cluster, operation: .apply), objects: [], prune: true, location: nil)
    let removal = ObjectRemoval(
      record: record, object: try object(value), host: "master-1", after: [], rollouts: [])
    return removal.scripts
  }
}

extension ObjectRemoval {
  /// The scripts that delete the object, wait for the deletion, and remove it from the record.
  fileprivate var scripts: [String] {
    steps.flatMap(\.instructions).compactMap { instruction in
      switch instruction {
      case .run(let script): script
      case .wait(let wait): wait.script
      case .feed(let feed): "exec <<'END'\n\(feed.input.displayText)END\n\(feed.script)"
      default: nil
      }
    }
  }
}
