@testable import HelixK3sOps
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

// The pause affects every webhook of the shared control plane.
@Suite("pausing admission webhooks on a real Kubernetes API server", RealAPI.required, .serialized)
struct WebhookPauseTests {
  let cluster: VolumeCluster
  let original = "Ignore Fail 10 7"
  let paused = "Ignore Ignore 10 3"

  init() throws { cluster = try VolumeCluster() }

  private func configuration(_ name: String) -> String {
    "validatingwebhookconfiguration \(cluster.namespace)-\(name)"
  }

  func policies(_ name: String) throws -> String {
    try cluster.get(
      configuration(name), "{.webhooks[*].failurePolicy} {.webhooks[*].timeoutSeconds}")
  }

  private func expectSecrets(areAdmitted: Bool) throws {
    let isReached = try pollBlocking {
      let result = try cluster.api.attempt("kubectl create secret generic a --dry-run=server")
      return areAdmitted ? result.status == 0 : result.errors.contains("failed calling webhook")
    }
    #expect(isReached)
  }

  private func resume(_ scope: WorkloadPause.Scope) throws {
    for phase in try WebhookPause(objects: cluster.objects()).resumePhases(scope, limit: 0) {
      try cluster.run(phase)
    }
    try cluster.run(WebhookPause(objects: cluster.objects()).completionPhase)
  }

  @Test("restores each policy before applications resume, also after an interruption", .long)
  func order() throws {
    try cluster.create(
      VolumeCluster.volume("data"), PauseManifests.workload("policy"),
      PauseManifests.workload("vault", volume: PauseManifests.mount("data")),
      PauseManifests.workload("shop", volume: PauseManifests.mount("data")),
      PauseManifests.webhook("policy"), PauseManifests.webhook("vault"),
      PauseManifests.webhook("outside", on: "podtemplates", url: "https://outside.invalid"))
    try expectSecrets(areAdmitted: false)
    try cluster.api.perform(WebhookPause.instruction)
    try expectSecrets(areAdmitted: true)
    // A controller resets only the policy, and the second pause must keep the original timeout.
    try cluster.api.kubectl(
      #"patch \#(configuration("policy")) -p '{"webhooks":[{"name":"policy.example.org","failurePolicy":"Fail"}]}'"#
    )
    try cluster.api.perform(WebhookPause.instruction)
    #expect(try ["policy", "vault", "outside"].map(policies) == [paused, paused, original])
    let restore = AWSSpec.Restore(.commands(restore: "restore", backup: "backup"))
    try cluster.run(WorkloadPause(objects: cluster.objects()).initialPausePhase(for: restore))

    try cluster.create(PauseManifests.readyEndpoint(of: "policy"))
    try cluster.run(WebhookPause(objects: cluster.objects()).resumePhases(.all, limit: 0).first)
    #expect(try ["policy", "vault"].map(policies) == [original, paused])
    #expect(try cluster.get("deployments shop vault", "{.items[*].spec.replicas}") == "0 0")

    try resume(.all)
    #expect(try policies("vault") == original)
    #expect(try cluster.get("deployments shop vault", "{.items[*].spec.replicas}") == "0 1")
    let objects = try cluster.objects()
    let warnings = WebhookPause(objects: objects).unavailableWarnings(.all, inventory: "b.yaml")
    let command = "run: helix-infra exec -i b.yaml --become master-1 -- "
    #expect(warnings.first?.remedy?.text.contains(command) == true)
    let inDrill = WebhookPause(objects: objects).unavailableWarnings(.drill, inventory: "b.yaml")
    #expect(inDrill.first?.remedy?.text.contains("kubectl") == false)
    #expect(warnings.map { $0.summary.contains("vault.example.org") } == [true])
    #expect(objects.webhooks.pausedSince == nil)
  }

  @Test(
    "leaves a webhook paused if a drill has stopped it, and does not recreate a removed one", .long)
  func stoppedOrRewritten() throws {
    try cluster.create(
      PauseManifests.workload("issuer", images: ["jetstack/cert-manager-webhook"]),
      PauseManifests.webhook("issuer"), PauseManifests.webhook("engine"))
    try cluster.api.perform(WebhookPause.instruction)
    let isolation = DrillIsolation(
      objects: try cluster.objects(), target: VolumeCluster.target(nil))
    try cluster.api.perform(isolation.phase.instructions[0])
    let phases = try WebhookPause(objects: cluster.objects()).resumePhases(.drill, limit: 0)
    try cluster.api.kubectl(
      #"patch \#(configuration("engine")) --type json -p '[{"op":"remove","path":"/webhooks/1"}]'"#)
    for phase in phases { try cluster.run(phase) }
    try resume(.drill)
    #expect(try ["issuer", "engine"].map(policies) == [paused, "Ignore 10"])
    #expect(try cluster.get("deployment issuer", "{.spec.replicas}") == "0")
  }

  @Test(
    "recreates stateless pods if their replacements can be admitted, and names the others", .long)
  func missedPods() throws {
    let apps = try VolumeCluster()
    try apps.create("{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app } }")
    try cluster.create(
      PauseManifests.webhook("mesh", kind: "Mutating", on: "pods", in: apps.namespace)
        .replacing("[exempt]", with: "[exempt, agent]"),
      PauseManifests.webhook("policy", on: "pods", in: apps.namespace),
      PauseManifests.readyEndpoint(of: "mesh"))
    try cluster.api.perform(WebhookPause.instruction)
    let pods = [
      ("agent", "DaemonSet", ""), ("cni", "ReplicaSet", "hostNetwork: true,"),
      ("db", "ReplicaSet", "volumes: [{ name: a, \(PauseManifests.mount("a")) }],"),
      ("exempt", "ReplicaSet", ""), ("queue", "StatefulSet", ""), ("web", "ReplicaSet", ""),
      ("files", "ReplicaSet", "volumes: [{ name: a, hostPath: { path: /srv } }],"),
      ("member", "StatefulSet", "volumes: [{ name: a, emptyDir: {} }],"), ("task", "Job", ""),
    ]
    for (name, kind, spec) in pods {
      // The garbage collector keeps an object whose owner has an unknown type.
      try apps.create(
        """
        { apiVersion: v1, kind: Pod, metadata: { name: \(name), labels: { app: \(name) },
            ownerReferences: [{ apiVersion: example.org/v1, kind: \(kind), name: a, uid: a, controller: true }] },
          spec: { \(spec) serviceAccountName: app, containers: [{ name: app, image: app }] } }
        """)
    }
    func missed(mayServeTraffic: Bool = false) throws -> MissedPods {
      let pause = WebhookPause(objects: try cluster.objects())
      let fact = try #require(MissedPods.fact(of: pause, mayServeTraffic: mayServeTraffic))
      return try cluster.api.server.ask(fact)
    }
    func named(_ found: MissedPods) -> [String] {
      found.warnings.map {
        $0.summary.replacing("admission webhooks may have missed these pods: ", with: "")
          .replacing("\(apps.namespace)/", with: "")
      }
    }
    let blocked = try missed()
    #expect(blocked.recreationPhase == nil)
    #expect(named(blocked).last == "agent, queue, web")
    try cluster.create(PauseManifests.readyEndpoint(of: "policy"))
    let serving = try missed(mayServeTraffic: true)
    #expect(serving.recreationPhase == nil)
    let starting = try missed()
    #expect(named(starting) == ["cni, files", "task", "db, member"])
    try cluster.run(starting.recreationPhase)
    try resume(.all)
    #expect(try apps.get("pods", "{.items[*].metadata.name}") == "cni db exempt files member task")
  }

  @Test("etcd restore deletes a node password despite a webhook, and restores its policy", .long)
  func plainRestore() throws {
    let secret = "\(cluster.namespace).node-password.k3s"
    func kubectl(_ arguments: String) throws -> String {
      try cluster.api.server.perform(
        renderScript("\(ScriptLibrary.kubectl)\nhelix_kubectl -n kube-system \(arguments)")
      ).all
    }
    _ = try kubectl("create secret generic \(secret)")
    _ = try kubectl("label secret \(secret) app=exempt")
    try cluster.create(
      PauseManifests.webhook("rancher", in: "kube-system").replacing("CREATE", with: "DELETE")
        .replacing("NotIn", with: "In"))
    let isBlocked = try pollBlocking {
      try kubectl("delete secret \(secret) --dry-run=server").contains("failed calling webhook")
    }
    try #require(isBlocked)
    try launch(SnapshotRestore.deletePassword(of: cluster.namespace))
    #expect(try kubectl("get secret \(secret)").contains("NotFound"))
    #expect(try policies("rancher") == original)
  }
}
