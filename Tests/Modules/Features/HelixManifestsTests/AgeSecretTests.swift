import Foundation
import HelixAge
import HelixCluster
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSOPS
import HelixSecrets
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the age Secret", RealAPI.required)
struct AgeSecretTests {
  private let api: RealAPI
  private let project: ScratchFolder
  private let alice: AgeKeyPair
  private let bob: AgeKeyPair

  init() throws {
    var random = SystemRandomNumberGenerator()
    api = try RealAPI(RealAPI.versions[0])
    project = try ScratchFolder()
    alice = try AgeKeyPair(.x25519, using: &random)
    bob = try AgeKeyPair(.x25519, using: &random)
    try encrypt("a.yaml", for: [alice, bob])
  }

  @Test(
    "without the project's key, uploads nothing and keeps an existing Secret",
    arguments: [false, true])
  func withoutProjectKey(isConfigured: Bool) throws {
    let file = isConfigured ? project.file("absent.key") : nil
    let refusal =
      isConfigured
      ? "the project's age key is not on this machine" : "the cluster has no age key of its own"
    #expect(try apply(.keep, personal: [bob], projectKey: file) == refusal)
    try installKeys(privateKeyText(alice))
    #expect(try apply(.keep, personal: [bob], projectKey: file) == "unchanged")
    #expect(try apply(.refuse, personal: [bob], projectKey: file) == refusal)
    #expect(try installedKeys() == [privateKeyText(alice)])
  }

  @Test("rotates age keys, but refuses to remove a key that is still needed to decrypt a file")
  func rotation() throws {
    try encrypt("b.yaml", for: [alice])
    try installKeys(privateKeyText(alice))
    #expect(try apply(projectKeys: [alice, bob]).hasPrefix("changed"))
    #expect(try apply(projectKeys: [bob]).contains("would lose an age identity"))
    for name in ["a.yaml", "b.yaml"] { try encrypt(name, for: [bob]) }
    #expect(try apply(projectKeys: [bob]).hasPrefix("changed"))
    #expect(try installedKeys() == [privateKeyText(bob)])
  }

  @Test(
    "refuses a post-quantum key only beside a Flux that is known to be too old",
    arguments: [("v1.8.5@sha256:ab", true), ("v1.10.0", false), ("latest", false)])
  func postQuantumKey(tag: String, isRefused: Bool) throws {
    #expect(KustomizeController(image: "a:5000/kustomize-controller:\(tag)").isTooOld == isRefused)
    guard isRefused else { return }
    var random = SystemRandomNumberGenerator()
    let hybrid = try AgeKeyPair(.hybrid, using: &random)
    try encrypt("b.yaml", for: [hybrid])
    try api.kubectl("create deployment kustomize-controller --image fluxcd/manager:v1.8.5")
    #expect(try apply(projectKeys: [alice]).hasPrefix("changed"))
    #expect(try apply(projectKeys: [alice, hybrid]).contains("would stop Flux from decrypting"))
    try api.kubectl("set image deployment/kustomize-controller manager=fluxcd/manager:v1.9.0")
    #expect(try apply(projectKeys: [alice, hybrid]).hasPrefix("changed"))
  }

  @Test(
    "detects Kustomizations of which none decrypts with the Secret",
    arguments: [
      ("", false), ("flux  \n", true), ("other sops age\n", true), ("flux sops old\n", true),
      ("flux  \nflux sops age\n", false), ("other sops \n", false),
    ])
  func unusedSecret(rows: String, isUnused: Bool) throws {
    let lines = rows.split(separator: "\n").map { "kustomization \($0)\n" }.joined()
    let keys = try ClusterAgeKeys.fact(name: "age").parse(
      FactAnswer(status: 0, output: lines + "whole"))
    #expect(keys?.hasNoKustomization(using: "age", in: "flux") == isUnused)
  }

  private func privateKeyText(_ pair: AgeKeyPair) -> String {
    String(decoding: pair.identity.reveal(), as: UTF8.self)
  }

  private func encrypt(_ name: String, for pairs: [AgeKeyPair]) throws {
    var random = SystemRandomNumberGenerator()
    let sealed = try SOPSDocument.encrypt(
      Array("a: b\n".utf8), format: .yaml, file: name,
      options: EncryptionOptions(groups: [KeyGroup(pairs.map { .age($0.recipient) })]),
      tools: EncryptionTools(now: Timestamp(secondsSince1970: 1_700_000_000)), random: &random)
    try project.write(sealed, to: name)
  }

  private func installKeys(_ text: String) throws {
    let file = try api.server.host.root.write(text, to: "keys")
    try api.kubectl("create secret generic age --from-file=age.agekey=\(file)")
  }

  private func installedKeys() throws -> [String] {
    let text = try api.kubectl(#"get secret age -o jsonpath='{.data.age\.agekey}'"#)
    let keys = String(decoding: try #require(Data(base64Encoded: text)), as: UTF8.self)
    return keys.components(separatedBy: "\n").filter { $0.hasPrefix("AGE-") }
  }

  private struct Store: SecretStore {
    let identities: ClusterAgeIdentities
    func value(of name: SecretName) throws -> SecretValue {
      name == .ageIdentities ? try identities.text() : try fill("\(secret: name)").value
    }
  }

  private func apply(projectKeys pairs: [AgeKeyPair]) throws -> String {
    let file = try project.write(pairs.map(privateKeyText).joined(separator: "\n"), to: ".age.key")
    return try apply(.keep, personal: [], projectKey: file)
  }

  /// Plans and applies the Secret with personal identities in `SOPS_AGE_KEY`, and describes the outcome.
  private func apply(
    _ policy: ClusterAgeSecret.Policy, personal pairs: [AgeKeyPair], projectKey: String?
  ) throws -> String {
    let sources = IdentitySources(
      environment: ["SOPS_AGE_KEY": pairs.map(privateKeyText).joined(separator: "\n")],
      home: project.path,
      configuredFile: projectKey, keys: AgeKeys(), run: { _ in [] })
    let scan = RepositoryScan(
      of: project.files(below: ".").map { project.file($0) }, config: nil, workingFolder: "/",
      isRepository: false)
    let store = Store(
      identities: ClusterAgeIdentities(sources.findings()))
    let fingerprints = KeyedFingerprinter(key: SecretValue("key"), secrets: store)
    let cluster = try K3sCaseCluster("server master-1 server")
    let spec = try #require(cluster.inventory.cluster)
    let secret = ClusterAgeSecret(
      api: ClusterAPI(
        cluster: try K3sCluster(spec, inventory: cluster.inventory, managed: ["master-1"]),
        operation: .apply),
      manifest: SecretManifest(
        namespace: api.namespace, name: "age",
        data: [.init(key: ClusterAgeSecret.dataKey, value: "\(secret: .ageIdentities)")],
        location: cluster.placeholderLocation), policy: policy)
    let stage = Stage(title: "key", items: [Stage.Item(resources: [secret])])
    var observation = try api.observe(DesiredState(stages: [stage]), in: cluster)
    observation.identities = try IdentityVerification(store.identities, scan: scan, config: nil)
      .check(fingerprints)
    if observation.identities?.hasPostQuantumKey == true {
      let request = KustomizeController.fact.request
      let answer = FactAnswer(status: 0, output: try api.server.host.output(of: request.command))
      observation.addFollowUp(
        Observation(hosts: ["master-1": .answered([request.id: answer])]),
        to: ["master-1": [request]])
    }
    #expect(!"\(observation)".contains("AGE-SECRET-KEY"))
    var facts = FactReader(observation: observation, fingerprints: fingerprints)
    switch try secret.compare(&facts) {
    case .unchanged(_, let warning): return "unchanged" + (warning?.summary ?? "")
    case .refused(let why), .deferred(let why): return why.summary
    case .change(let change):
      for case .feed(let feed) in change.steps.flatMap(\.instructions) {
        let input = String(decoding: try store.fill(feed.input).value.reveal(), as: UTF8.self)
        try api.perform(.feed(StdinScript("", script: feed.script, input: TemplateText(input))))
      }
      let fields = change.fields.map { "\($0.name) \($0.after ?? $0.before ?? "")" }
      return "changed \(fields) \(change.warnings.map(\.summary))"
    }
  }
}
