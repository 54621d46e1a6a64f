import Foundation
import HelixAge
import HelixApp
@testable import HelixInventory
import HelixKubernetes
@testable import HelixManifests
import HelixModel
import HelixPlan
@testable import HelixSOPS
import HelixSecrets
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

extension RealObjectsTests {
  @Test("adopts, changes and prunes an encrypted Secret", .long, arguments: RealAPI.versions)
  func encryptedSecret(version: String) throws {
    let api = try RealAPI(version)
    let project = try EncryptedProject(api)
    try project.deleteAppliedObjectsRecord()
    defer { try? project.deleteAppliedObjectsRecord() }
    let head =
      "apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n  namespace: \(api.namespace)\n"
    let read = {
      try api.kubectl("get secret db -o jsonpath={.data}{.metadata.labels}{.metadata.annotations}")
    }
    try api.kubectl("apply -f -", input: head + "stringData: { a: hunter-old, b: hunter }")

    try project.converge(
      head + "  labels: { l: v }\ndata: { a: /wA= }\nstringData: { b: hunter }\n")
    #expect(try read() == #"{"a":"/wA=","b":"aHVudGVy"}{"l":"v"}"#)
    try project.converge(head + "immutable: true\nstringData: { a: hunter }\n")
    #expect(try read() == #"{"a":"aHVudGVy"}"#)
    let changed = try project.plan(head + "immutable: true\nstringData: { a: hunter-new }\n").plan
    #expect("\(changed.deferred.map(\.status))".contains("is immutable"))
    try project.converge(nil)
    #expect(try api.kubectl("get secrets -o name").isEmpty)
    #expect(!api.server.calls.contains { $0.contains("hunter") || $0.contains("aHVudGVy") })
  }

  @Test("the plan lists the volume of a pruned PVC", .long, arguments: RealAPI.versions)
  func prunedClaim(version: String) throws {
    let api = try RealAPI(version)
    let project = try EncryptedProject(api)
    try project.deleteAppliedObjectsRecord()
    defer { try? project.deleteAppliedObjectsRecord() }
    let (name, modes) = (api.namespace, #""accessModes":["ReadWriteOnce"]"#)
    let claim = try api.object(
      Self.manifest(
        "v1 PersistentVolumeClaim", "data",
        #""spec":{\#(modes),"resources":{"requests":{"storage":"1Gi"}}}"#))
    let record = AppliedObjectsConfigMap(
      api: api.api, objects: [claim.manifest], prune: true, location: nil)
    try api.apply(api.plan([record, claim]))
    let spec = """
      "spec":{\(modes),"capacity":{"storage":"1Gi"},"hostPath":{"path":"/data"},
      "claimRef":{"namespace":"\(name)","name":"data"}}
      """
    try api.kubectl("create -f -", input: Self.manifest("v1 PersistentVolume", name, spec))
    #expect(
      try project.plan(nil).plan.pendingChanges.compactMap(\.disruption) == [
        "keeps the data of claim \(name)/data (volume \(name), reclaim policy Retain, no known backup)"
      ])
  }
}

/// A test project with at most one encrypted manifest file.
private struct EncryptedProject {
  private let api: RealAPI
  private let directory: ScratchFolder
  private let key: AgeKeyPair

  init(_ api: RealAPI) throws {
    var random = SystemRandomNumberGenerator()
    self.api = api
    directory = try ScratchFolder()
    key = try AgeKeyPair(.x25519, using: &random)
  }

  /// Deletes the record of applied objects, because all tests in the suite share it.
  func deleteAppliedObjectsRecord() throws {
    try api.perform(
      .run(
        script: renderScript(
          """
          \(ScriptLibrary.kubectl)
          helix_kubectl -n kube-system delete configmap \(AppliedObjects.name) --ignore-not-found
          """)))
  }

  func plan(_ manifest: String?) throws -> (plan: Plan, store: CombinedSecretStore) {
    var cluster = try K3sCaseCluster("server master-1 server")
    let recorded = cluster
    var files = ManifestFiles(reader: DiskSourceReader())
    let paths =
      try manifest.map { [Located(try encrypt($0), at: recorded.placeholderLocation)] } ?? []
    cluster.objects = files.read([paths]).first
    try #require(files.problems.isEmpty, "\(files.problems)")
    let call = RoleCall(
      role: ManifestsRole.role.name, hosts: ["master-1"], location: cluster.placeholderLocation)
    let item = Stage.Item(
      resources: try ManifestsRole.resources(for: call, inventory: cluster.inventory))
    let desired = DesiredState(stages: [Stage(title: "objects", items: [item])])
    let observation = try api.observe(desired, in: recorded)
    let store = try store()
    let plan = try Planner.plan(
      desired, observation: observation,
      fingerprints: KeyedFingerprinter(key: SecretValue("key"), secrets: store))
    let stored = String(decoding: try JSONEncoder().encode(plan), as: UTF8.self) + "\(observation)"
    #expect(!stored.contains("hunter") && !stored.contains("aHVudGVy"))
    return (plan, store)
  }

  /// Applies a manifest, and expects an empty second plan.
  func converge(_ manifest: String?) throws {
    let (first, store) = try plan(manifest)
    for instruction in first.graph.steps.flatMap(\.instructions) {
      switch instruction {
      case .feed(let feed):
        let input = String(decoding: try store.fill(feed.input).value.reveal(), as: UTF8.self)
        try api.perform(.feed(StdinScript("", script: feed.script, input: TemplateText(input))))
      case .wait(let wait): try api.perform(.run(script: wait.script))
      default: try api.perform(instruction)
      }
    }
    let differences = try plan(manifest).plan.changes.filter(\.isDifference)
    #expect(differences.isEmpty)
  }

  private func encrypt(_ text: String) throws -> String {
    var random = SystemRandomNumberGenerator()
    let options = EncryptionOptions(
      groups: [KeyGroup([.age(key.recipient)])],
      rule: SelectionRule(.encryptedRegex, "^(data|stringData)$"))
    let bytes = try SOPSDocument.encrypt(
      Array(text.utf8), format: .yaml, file: "db.yaml", options: options,
      tools: EncryptionTools(now: Timestamp(secondsSince1970: 1_700_000_000)), random: &random)
    return try directory.write(bytes, to: "db.yaml")
  }

  private func store() throws -> CombinedSecretStore {
    let identity = try AgeKeys().identity(String(decoding: key.identity.reveal(), as: UTF8.self))
    let decryptor = SOPSFileDecryptor(keyring: Keyring(identities: [identity]), findings: [])
    return CombinedSecretStore(
      folder: FolderSecretStore(folder: directory.file("secrets")), files: [],
      sopsSecrets: SOPSSecrets(decryptor), identities: ClusterAgeIdentities([]))
  }
}
