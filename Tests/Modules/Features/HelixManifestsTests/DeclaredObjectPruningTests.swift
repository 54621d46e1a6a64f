import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("pruning keeps declared custom resources")
struct DeclaredObjectPruningTests {
  /// Plans one declared object, while the record has another entry.
  private func plan(
    declared: String, recorded: String, isClusterScoped: Bool, definedKind: String = ""
  ) throws -> Plan {
    var cluster = try K3sCaseCluster("server master-1 server")
    cluster.objects = [try #require(AppliedObjects.object(declared))]
    let key = AppliedObjects.key(of: try #require(AppliedObjects.object(recorded)))
    let scope = isClusterScoped ? "stale \(key) global:\(definedKind)\n" : ""
    let answers = [
      "phases": "whole\n", "object": "same\nwhole\n",
      "applied-objects": "entry \(key) \(recorded)\n\(scope)stale \(key) ours\nwhole\n",
    ]
    let call = RoleCall(
      role: ManifestsRole.role.name, hosts: ["master-1"], location: cluster.placeholderLocation)
    let resources = try ManifestsRole.resources(for: call, inventory: cluster.inventory)
    return try Planner.plan(
      DesiredState(stages: [Stage(title: "objects", items: [Stage.Item(resources: resources)])]),
      observation: cluster.observation { answers[$1.rawValue] }, fingerprints: PlainFingerprints())
  }

  @Test(
    "prunes after a change of the namespace only if the live object is another one",
    arguments: [
      ("-", "default", false, false), ("default", "-", false, false), ("shop", "-", true, false),
      ("shop", "blog", true, false), ("shop", "blog", false, true), ("-", "shop", false, true),
    ])
  func changedNamespace(old: String, new: String, isClusterScoped: Bool, isPruned: Bool) throws {
    let plan = try plan(
      declared: "example.org/v1 Database \(new) db", recorded: "example.org/v1 Database \(old) db",
      isClusterScoped: isClusterScoped)
    #expect(plan.refusals.isEmpty)
    #expect(plan.pendingChanges.contains { $0.action == .delete } == isPruned)
  }

  @Test("prunes a Secret outside the batches", arguments: ["Secret", "ConfigMap"])
  func batch(kind: String) throws {
    let plan = try plan(
      declared: "example.org/v1 Database shop db", recorded: "v1 \(kind) shop old",
      isClusterScoped: false)
    let deletion = try #require(plan.pendingChanges.first { $0.action == .delete })
    #expect((plan.notes.batchableWork[deletion.steps[0]] == nil) == (kind == "Secret"))
  }

  @Test(
    "states what Flux deletes with a pruned object, even if no claim is affected",
    arguments: [
      ("helm.toolkit.fluxcd.io/v2 HelmRelease", "can uninstall the release"),
      ("kustomize.toolkit.fluxcd.io/v1 Kustomization", "can delete every object"),
    ])
  func fluxObject(type: String, effect: String) throws {
    let plan = try plan(
      declared: "example.org/v1 Database shop db", recorded: "\(type) flux apps",
      isClusterScoped: false)
    let deletion = try #require(plan.pendingChanges.first { $0.action == .delete })
    #expect(deletion.disruption?.hasPrefix(effect) == true)
  }

  @Test(
    "keeps a CRD while the manifests have an object of its kind, or of its group if the kind is unknown",
    arguments: [
      ("Database", "databases", "Database", true), ("Policy", "policies", "Policy", true),
      ("Index", "indices", "Index", true), ("Database", "databasebackups", "DatabaseBackup", false),
      ("Index", "indices", "", true), ("Index", "indices.other", "Index", false),
      ("Index", "indices.other", "", false),
    ])
  func definition(kind: String, plural: String, definedKind: String, isKept: Bool) throws {
    let plan = try plan(
      declared: "example.org/v1 \(kind) shop db",
      recorded: "apiextensions.k8s.io/v1 CustomResourceDefinition - \(plural).example.org",
      isClusterScoped: !definedKind.isEmpty, definedKind: definedKind)
    #expect(plan.pendingChanges.contains { $0.action == .delete } != isKept)
    #expect(
      plan.warnings.map(\.summary) == (isKept ? ["CRD \(plural).example.org is not pruned"] : []))
  }
}

extension RealAPI {
  fileprivate func deleteRecord() throws {
    _ = try server.perform(
      renderScript(
        "\(ScriptLibrary.kubectl)\nhelix_kubectl -n kube-system delete configmap \(AppliedObjects.name)"
      )
    )
  }

  fileprivate func planWithPruning(_ objects: [ManifestObject]) throws -> Plan {
    let record = AppliedObjectsConfigMap(api: api, objects: objects, prune: true, location: nil)
    let applied: [any Resource] = objects.map { ClusterObject(api: api, manifest: $0) }
    return try plan([record] + applied + [ObjectPruning(record: record)])
  }
}

extension RealObjectsTests {
  private func definition(of kind: String, plural: String, group: String, scope: String) -> String {
    let spec = """
      "spec":{"group":"\(group)","scope":"\(scope)","names":{"kind":"\(kind)","plural":"\(plural)"},
      "versions":[{"name":"v1","served":true,"storage":true,
      "schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}
      """
    return Self.manifest(
      "apiextensions.k8s.io/v1 CustomResourceDefinition", "\(plural).\(group)", spec)
  }

  @Test(
    "prunes an unused CRD, and keeps a used one with an irregular plural", .long,
    arguments: RealAPI.versions)
  func irregularPlural(version: String) throws {
    let api = try RealAPI(version)
    try api.deleteRecord()
    defer { try? api.deleteRecord() }
    let definitions = try [("Index", "indices"), ("Shelf", "shelves")].map { kind, plural in
      let text = definition(
        of: kind, plural: plural, group: "plural.example.org", scope: "Namespaced")
      return try api.object(text).manifest
    }
    try api.apply(api.planWithPruning(definitions))
    let index = try api.object(
      Self.manifest("plural.example.org/v1 Index", "main", #""spec":{"size":1}"#)
    ).manifest
    let deleted = try api.planWithPruning([index]).pendingChanges.filter { $0.action == .delete }
    #expect(deleted.map(\.address) == [ClusterObject.address(of: definitions[1])])
  }

  @Test(
    "keeps a cluster-scoped custom resource whose manifest loses its namespace", .long,
    arguments: RealAPI.versions)
  func ignoredNamespace(version: String) throws {
    let api = try RealAPI(version)
    try api.deleteRecord()
    defer { try? api.deleteRecord() }
    let text = definition(
      of: "Vault", plural: "vaults", group: "scope.example.org", scope: "Cluster")
    try api.kubectl("create -f -", input: text)
    try #require(try pollBlocking { try api.attempt("kubectl get vaults").status == 0 })
    var manifest = try api.object(
      Self.manifest("scope.example.org/v1 Vault", "main", #""spec":{"size":1}"#)
    ).manifest
    for namespace in [api.namespace, nil] {
      manifest.namespace = namespace
      try api.apply(api.planWithPruning([manifest]))
      try api.kubectl("get vault main")
      #expect(try api.planWithPruning([manifest]).pendingChanges.isEmpty)
    }
  }
}
