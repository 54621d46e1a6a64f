@testable import HelixManifests
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

extension RealObjectsTests {
  /// Stores the workloads as `w0`, `w1` and so on, with statuses that no controller changes.
  ///
  /// Of their controllers, only that of Deployments runs. A quota stops it before it writes a status.
  private func store(_ workloads: [WorkloadStatus], on api: RealAPI) throws {
    let none: String = #"{"count/replicasets.apps":"0"}"#
    let quota: String = Self.manifest(
      "v1 ResourceQuota", "none",
      #""spec":{"hard":\#(none)},"status":{"hard":\#(none),"used":\#(none)}"#)
    let objects: [String] = workloads.enumerated().map { $1.json(name: "w\($0)") }
    for input in [quota, objects.joined(separator: "\n")] {
      try api.kubectl("create --validate=false -f -", input: input)
      try api.kubectl("replace --validate=false --subresource=status -f -", input: input)
    }
  }

  private func passes(_ rollout: ObjectRollout?, on api: RealAPI) throws -> Bool {
    let instructions: [Instruction] = try #require(rollout).instructions("it", within: 10)
    return try instructions.allSatisfy {
      try api.server.perform(try #require($0.script), stopping: false).status == 0
    }
  }

  private func readyCheck(_ type: String, _ name: String, on api: RealAPI) -> ObjectRollout {
    ObjectRollout(type: type, namespace: api.namespace, name: name)
  }

  /// Returns the indexes of the stored workloads that the wait for their manifests accepts.
  private func rolledOutManifests(_ workloads: [WorkloadStatus], on api: RealAPI) throws -> [Int] {
    let parts: [BatchableWork.Part] = try workloads.enumerated().flatMap {
      ObjectBatch.checks(of: try api.object($1.json(name: "w\($0)")), replacing: [])
    }
    let input: String = parts.enumerated().map { "\($0)\t\($1.input)\n" }.joined()
    let path: String = try api.server.host.root.write(input, to: "input")
    let output: String = try api.server.perform(
      "exec <\(path)\n\(parts[0].script)", stopping: false
    ).output
    return workloads.indices.filter { "\n\(output)".contains("\n\($0) ready\n") }
  }

  @Test("workloads are rolled out exactly when kubectl reports it", arguments: RealAPI.versions)
  func agreesWithKubectl(version: String) throws {
    let api = try RealAPI(version)
    var generator = SeededGenerator(seed: 31)
    let canary = WorkloadStatus(
      kind: "StatefulSet", strategy: WorkloadStatus.partition(2), updated: 1, revisionsDiffer: true)
    var pendingCanary: WorkloadStatus = canary
    pendingCanary.updated = 0
    let table: [WorkloadStatus] = [
      canary, pendingCanary,
      WorkloadStatus(kind: "StatefulSet", updated: 2),
      WorkloadStatus(kind: "StatefulSet", strategy: WorkloadStatus.typeOnly, revisionsDiffer: true),
      WorkloadStatus(kind: "Deployment"), WorkloadStatus(kind: "Deployment", all: 4),
      WorkloadStatus(kind: "DaemonSet"), WorkloadStatus(kind: "DaemonSet", available: 2),
    ]
    let workloads: [WorkloadStatus] = cases(
      table, long: (0..<50).map { _ in WorkloadStatus.random(using: &generator) })
    try store(workloads, on: api)

    let accepted: [Int] = try rolledOutManifests(workloads, on: api)
    #expect(accepted.filter { $0 < table.count } == [0, 4, 6])
    for (index, workload) in workloads.enumerated() {
      let report = try api.attempt(
        "kubectl rollout status \(workload.kind)/w\(index) --watch=false")
      try #require(
        report.status == 0 || report.errors.contains("progress deadline"), "\(report.all)")
      let isComplete: Bool = report.status == 0 && !report.output.lowercased().hasPrefix("waiting")
      let check: ObjectRollout = readyCheck(workload.kind, "w\(index)", on: api)
      #expect(accepted.contains(index) == isComplete, "\(workload): \(report.all)")
      #expect(try passes(check, on: api) == isComplete, "\(workload): \(report.all)")
    }
  }

  @Test("a readiness check needs no updated pods with OnDelete", arguments: RealAPI.versions)
  func onDeleteCheck(version: String) throws {
    let api = try RealAPI(version)
    let workloads: [WorkloadStatus] = ["StatefulSet", "DaemonSet"].flatMap { kind in
      [3, 2].map { (ready: Int) in
        WorkloadStatus(
          kind: kind, strategy: WorkloadStatus.onDelete, updated: 0, ready: ready, available: ready,
          revisionsDiffer: true)
      }
    }
    try store(workloads, on: api)
    let results: [Bool] = try workloads.enumerated().map {
      try passes(readyCheck($1.kind, "w\($0)", on: api), on: api)
    }
    #expect(results == [true, false, true, false])
  }

  @Test(
    "a chart waits through the states of helm-controller v0.17", .long, arguments: RealAPI.versions)
  func chartStates(version: String) throws {
    let api = try RealAPI(version)
    let chart = try api.object(
      Self.manifest("helm.cattle.io/v1 HelmChart", "web", #""spec":{"chart":"web"}"#))
    func expectReady(_ isReady: Bool, _ state: Comment) throws {
      #expect(try passes(chart.rollout, on: api) == isReady, state)
    }
    func plannedStatus() throws -> String? {
      let fact = HelmReleases.fact
      let output: String = try api.server.perform(fact.request.command).output
      return try fact.parse(FactAnswer(status: 0, output: output))
        .undeployedStatus(of: chart.manifest)
    }
    func addRevision(_ number: Int, _ status: String, as type: String) throws {
      let labels: String =
        #"{"owner":"helm","name":"web","version":"\#(number)","status":"\#(status)"}"#
      try api.kubectl(
        "create -f -",
        input: Self.manifest(
          "v1 \(type)", "sh.helm.release.v1.web.v\(number)", #""data":{}"#,
          metadata: #","labels":\#(labels)"#))
    }
    let pod: String =
      #"{"restartPolicy":"OnFailure","containers":[{"name":"helm","image":"helm:1"}]}"#
    try api.kubectl(
      "create -f -",
      input: Self.manifest(
        "batch/v1 Job", "helm-install-web", #""spec":{"suspend":true,"template":{"spec":\#(pod)}}"#)
    )
    try api.kubectl("wait --for=condition=Suspended job/helm-install-web --timeout=120s")
    try expectReady(false, "suspended")

    try api.kubectl(#"patch job helm-install-web -p '{"spec":{"suspend":false}}'"#)
    try #require(try pollBlocking { try !api.kubectl("get pods -o name").isEmpty })
    try expectReady(false, "resumed")

    try addRevision(9, "deployed", as: "Secret")
    try addRevision(10, "failed", as: "Secret")
    let name: String = try api.kubectl("get pods -o jsonpath={.items[0].metadata.name}")
    try api.kubectl(
      #"patch pod \#(name) --subresource=status -p '{"status":{"phase":"Succeeded"}}'"#)
    try api.kubectl("wait --for=condition=Complete job/helm-install-web --timeout=120s")
    try expectReady(false, "complete after a failed upgrade")
    #expect(try plannedStatus() == "failed")

    try addRevision(11, "deployed", as: "ConfigMap")
    try expectReady(true, "deployed")
    #expect(try plannedStatus() == nil)

    try store([WorkloadStatus(kind: "DaemonSet", available: 2)], on: api)
    try api.kubectl("annotate daemonset w0 meta.helm.sh/release-name=web")
    try expectReady(false, "a workload is not rolled out")
  }
}
