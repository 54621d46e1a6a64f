@testable import HelixApp
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("plans for Secrets in manifests, and for their namespaces")
struct ManifestSecretTests {
  private static let secret: String = "cluster/secret:shop/db"
  private static let namespace: String = "cluster/object:namespace/shop"
  private static let removedNamespaceRecord: String = """
    entry namespace____shop v1 Namespace - shop
    stale namespace____shop ours
    """
  private static let entry: String = "entry secret__shop__db v1 Secret shop db"

  private struct FailingFingerprinter: Fingerprinter {
    let key: SecretValue = SecretValue("key")
    func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? {
      throw Diagnostic("no key")
    }
    func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? {
      try fingerprint(of: "\(secret: name)")
    }
    func digest(of bytes: [UInt8]) -> String { PlainFingerprints().digest(of: bytes) }
  }

  private func object(_ identity: String, _ body: String = "{}") throws -> ManifestObject {
    var object = try #require(AppliedObjects.object(identity))
    object.body = try #require(try JSONReader.read(body).mapping)
    if object.isSecret {
      object.secret = SecretManifest(
        namespace: "shop", name: "db", data: [.init(key: "a", value: "\(secret: SecretName("a"))")],
        location: object.location)
    }
    return object
  }

  private func cluster(_ others: [ManifestObject] = []) throws -> K3sCaseCluster {
    var cluster = try K3sCaseCluster("server master-1 server")
    cluster.objects = others + [try object("v1 Secret shop db")]
    return cluster
  }

  private func liveSecretOutput(
    _ manager: String, value: String = "fp-a", fields: String = #""f:data":{"f:a":{}}"#
  ) -> String {
    """
    type Opaque
    value a \(value)
    managers [{"manager":"\(manager)","operation":"Apply","fieldsV1":{\(fields)}}]
    """
  }

  private func resources(_ cluster: K3sCaseCluster) throws -> [any Resource] {
    let call = RoleCall(
      role: ManifestsRole.role.name, hosts: ["master-1"], location: cluster.placeholderLocation)
    return try ManifestsRole.resources(for: call, inventory: cluster.inventory)
  }

  private func makePlan(
    _ cluster: K3sCaseCluster, secret: String = "absent", applied: String = "", phases: String = "",
    fingerprints: any Fingerprinter = PlainFingerprints()
  ) throws -> Plan {
    let answers = [
      "secret": secret, "applied-objects": applied, "phases": phases, "object": "absent",
    ]
    let observation = try cluster.observation { _, fact in
      answers["\(fact)"].map { "\($0)\nwhole\n" }
    }
    let stage = Stage(title: "objects", items: [Stage.Item(resources: try resources(cluster))])
    return try Planner.plan(
      DesiredState(stages: [stage]), observation: observation, fingerprints: fingerprints)
  }

  private func change(_ address: String, in plan: Plan) -> Change? {
    plan.changes.first { "\($0.address)" == address }
  }

  @Test("orders a Secret after its namespace, and before workloads and charts")
  func order() throws {
    let cluster = try cluster([
      object("apps/v1 Deployment shop web"), object("v1 Namespace - shop"),
      object(
        "helm.cattle.io/v1 HelmChart kube-system web", #"{"spec":{"targetNamespace":"shop"}}"#),
    ])
    let all = try resources(cluster)
    func dependents(of address: String) -> [String] {
      all.filter { $0.dependencies.contains { "\($0.target)" == address } }.map(\.address.name)
    }
    #expect(dependents(of: Self.namespace).contains("shop/db"))
    #expect(dependents(of: Self.secret).count { $0.hasSuffix("/web") } == 2)
    #expect(KnownSecrets.names(usedBy: cluster.inventory).contains(SecretName("a")))
  }

  @Test("redacts both the base64 and the decoded form of a Secret value")
  func decodedValue() throws {
    var cluster = try cluster()
    let decoded = SecretName("a").coded(.decodedFromBase64)
    cluster.objects?[0].secret?.data = [.init(key: "a", value: "\(secret: decoded)")]
    #expect(
      Set(KnownSecrets.names(usedBy: cluster.inventory)).isSuperset(of: [
        decoded, decoded.withoutCodings,
      ]))
  }

  @Test("lists new container images and tracked objects in the plan")
  func listsImagesAndTrackedObjects() throws {
    let body = #"{"spec":{"template":{"spec":{"containers":[{"image":"web:1"}]}}}}"#
    let plan = try makePlan(cluster([object("apps/v1 Deployment shop web", body)]))
    #expect(plan.pendingChanges.flatMap(\.fields).contains(FieldChange("image", after: "web:1")))
    #expect(
      change("cluster/manifests", in: plan)?.fields.map(\.name) == [
        "tracked object", "tracked object",
      ])
  }

  @Test(
    "hides Secret values in apply and delete errors", arguments: ["forced-apply", "delete"])
  func hidesValuesInErrors(verb: String) throws {
    var cluster = try cluster()
    var applied = ""
    if verb == "delete" {
      cluster.objects = []
      applied = "\(Self.entry)\nstale secret__shop__db ours"
    }
    let denial = #"admission webhook "policy.example.org" denied the request"#
    let kubectl = try FakeKubectl()
    try kubectl.answer("get", "uid helix-infra/Apply")
    try kubectl.answer(verb, "", failing: "\(denial): the value was hunter2")
    let steps = try makePlan(cluster, applied: applied).graph.steps
    let step = try #require(steps.first { $0.title.hasSuffix("Secret shop/db") })
    var script: String = step.instructions[0].script ?? ""
    if case .feed(let feed) = step.instructions[0] { script = feed.script }
    let result = try kubectl.perform("{\n\(script)\n} </dev/null")
    #expect(result.status == 1)
    #expect(result.all.contains(denial))
    #expect(!result.all.contains("hunter2"))
  }

  @Test("every script that changes a Secret includes secret-kubectl.sh")
  func secretLibrary() throws {
    let secret = try object("v1 Secret shop db")
    var empty = try cluster()
    empty.objects = []
    let plans = [
      try makePlan(cluster()),
      try makePlan(empty, applied: "\(Self.entry)\nstale secret__shop__db ours"),
    ]
    let steps = plans.flatMap(\.graph.steps).filter { $0.title.hasSuffix("Secret shop/db") }
    try #require(steps.count == 2)
    let instructions =
      steps.map { $0.instructions[0] } + [
        ObjectAdoption.releaseManualFields(of: secret), FieldRelease.instructions(for: [secret])[0],
      ]
    for instruction in instructions {
      var script: String = instruction.script ?? ""
      if case .feed(let feed) = instruction { script = feed.script }
      let kubectl = ScriptFiles.abridge(script).filter { $0.hasSuffix("kubectl.sh") }
      #expect(script.contains(renderScript(Script(.secretKubectl))), "\(kubectl)")
      #expect(!kubectl.contains { $0.hasSuffix(" kubectl.sh") })
    }
  }

  @Test("keeps an existing Secret in an apply-once phase if the plan could not read it")
  func existingSecretInOncePhase() throws {
    let kubectl = try FakeKubectl { _ in
      """
      #!/bin/sh
      case "$*" in *'get secret'*) echo secret/db ;; *'get configmap'*) ;; *) exit 1 ;; esac
      """
    }
    let script = renderScript(
      .applySecret(namespace: "shop", name: "db", existing: "keep", leftPath: "{.data.left}"))
    #expect(try kubectl.perform("{\n\(script)\n} </dev/null").status == 0)
  }

  @Test("a decryption failure defers a Secret only while helix-infra manages that Secret")
  func missingKey() throws {
    var cluster = try cluster()
    let plan = try makePlan(cluster, fingerprints: FailingFingerprinter())
    #expect(plan.deferred.contains { "\($0.address)" == Self.secret })
    cluster.phases = [["first", "1", "once"]]
    for (secret, phases) in [("absent", "left secret__shop__db"), (liveSecretOutput("flux"), "")] {
      let plan = try makePlan(
        cluster, secret: secret, phases: phases, fingerprints: FailingFingerprinter())
      #expect(change(Self.secret, in: plan)?.reason == "object was handed over to another manager")
    }
  }

  @Test(
    "overwrites another program's Secret value only if forced", arguments: ["data", "stringData"])
  func conflict(field: String) throws {
    var cluster = try cluster()
    let secret = liveSecretOutput("operator", value: "other", fields: #""f:\#(field)":{"f:a":{}}"#)
    #expect(
      try makePlan(cluster, secret: secret).deferred.contains { "\($0.address)" == Self.secret })
    let body = #"{"metadata":{"annotations":{"helix.infra/force-conflicts":"true"}}}"#
    cluster.objects = [try object("v1 Secret shop db", body)]
    let plan = try makePlan(cluster, secret: secret)
    #expect(change(Self.secret, in: plan)?.fields.map(\.name) == ["a", "managed by"])
  }

  @Test("removes labels and annotations, even from an immutable Secret")
  func metadata() throws {
    let fields = #""f:metadata":{"f:labels":{"f:l":{}},"f:annotations":{"f:n":{}}}"#
    let plan = try makePlan(
      cluster(), secret: liveSecretOutput("helix-infra", fields: fields) + "\nimmutable")
    #expect(change(Self.secret, in: plan)?.fields.map(\.name) == ["label l", "annotation n"])
  }

  @Test(
    "prunes a Secret and its namespace only if the Secret is no longer needed"
  )
  func pruning() throws {
    var cluster = try cluster()
    let secret = try #require(cluster.objects?.first?.secret)
    var plans = [try makePlan(cluster, applied: Self.removedNamespaceRecord)]
    cluster.objects = []
    let applied = "\(Self.removedNamespaceRecord)\n\(Self.entry)\nstale secret__shop__db ours"
    let deleted = try makePlan(cluster, applied: applied).pendingChanges.map { "\($0.address)" }
    #expect(deleted == [Self.secret, Self.namespace])
    plans.append(try makePlan(cluster, applied: applied, phases: "left secret__shop__db"))
    let name = Located("flux", at: cluster.placeholderLocation)
    cluster.bootstrap = BootstrapSpec(namespace: name, name: name, manifests: [secret])
    plans.append(try makePlan(cluster, applied: applied))
    for plan in plans {
      #expect(!plan.changes.contains { $0.action == .delete })
      #expect(plan.warnings.map(\.reason) == ["Secret shop/db needs namespace shop"])
    }
  }

  @Test("the plan lists the contents and volumes of a namespace that will be pruned")
  func prunedNamespaceContents() throws {
    var cluster = try cluster()
    cluster.objects = []
    let applied = """
      \(Self.removedNamespaceRecord)
      content namespace____shop secret/db
      \(ListedVolume("shop/a", backupAge: 7200).lines)
      \(ListedVolume("shop/b", [.reclaimPolicy: "Retain"]).lines)
      \(ListedVolume("blog/c").lines)
      """
    let expected = """
      also deletes everything in namespace shop, including secret/db; \
      deletes the data of claim shop/a (volume pv-a, reclaim policy Delete, newest backup 2 h ago); \
      keeps the data of claim shop/b (volume pv-b, reclaim policy Retain, no known backup)
      """
    #expect(
      change(Self.namespace, in: try makePlan(cluster, applied: applied))?.disruption == expected)
  }
}
