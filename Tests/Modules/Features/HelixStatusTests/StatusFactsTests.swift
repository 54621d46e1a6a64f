import Foundation
@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixRun
@testable import HelixStatus
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the fact scripts of `status` in real shells, on a fake host with stub programs.
@Suite("status fact scripts")
struct StatusFactsTests {
  private let host: ShellHost
  static let shells = ["sh", "bash", "busybox sh"]

  init() throws { host = try ShellHost(directories: []) }

  @Test("every fact script succeeds on a host without k3s", arguments: shells)
  func bareHost(shell: String) throws {
    try host.program("systemctl", "exit 1")
    #expect(try readFact(EtcdMetrics.fact, in: shell) == nil)
    let certificates = try readFact(CertificateExpiries.fact, in: shell)
    #expect(certificates.entries.isEmpty && certificates.unreadableFiles.isEmpty)
    #expect(try readFact(HostVitals.fact, in: shell).restarts == [:])
    #expect(try readFact(HostVitals.fact, in: shell).freeBytes ?? 0 > 0)
    #expect(try readFact(ClusterAPIFacts.fact, in: shell).conditions == nil)
  }

  @Test("reads etcd's role, size and fsync latency from its metrics", arguments: shells)
  func etcdMetrics(shell: String) throws {
    try host.root.folder("var/lib/rancher/k3s/server/db/etcd/member")
    try host.write(StatusSamples.etcd, to: "page")
    try host.program(
      "curl", #"case "$*" in *:2381/metrics) cat \#(host.root.path)/page ;; *) exit 7 ;; esac"#)
    let metrics = try #require(try readFact(EtcdMetrics.fact, in: shell))
    #expect(metrics.hasLeader == true && !metrics.isLeader && metrics.isLearner)
    #expect(metrics.leaderChanges == 3)
    #expect(metrics.databaseBytes == 25_513_984 && metrics.quotaBytes == 2_147_483_648)
    // The 99th percentile, sample 990, is halfway between the buckets for 8 ms (980) and 16 ms (1000).
    #expect(metrics.fsyncP99Seconds == 0.012)
  }

  @Test("an unreachable etcd yields no metrics and no error")
  func unreachableEtcd() throws {
    try host.root.folder("var/lib/rancher/k3s/server/db/etcd/member")
    try host.program("curl", "exit 7")
    #expect(try readFact(EtcdMetrics.fact) == nil)
  }

  @Test(
    "reads the expiry of the first certificate in each file without openssl",
    arguments: shells)
  func certificates(shell: String) throws {
    try host.root.folder("var/lib/rancher/k3s/server/tls/etcd")
    try host.root.folder("var/lib/rancher/k3s/agent")
    let pem = { (text: String) in
      "-----BEGIN CERTIFICATE-----\n\(text)\n-----END CERTIFICATE-----\n"
    }
    let tls = "var/lib/rancher/k3s/server/tls"
    try host.write(
      pem(StatusSamples.oneYearCertificate) + pem(StatusSamples.longLivedCertificate),
      to: "\(tls)/client-admin.crt")
    try host.write(pem(StatusSamples.longLivedCertificate), to: "\(tls)/server-ca.crt")
    try host.write(pem(StatusSamples.expiredCertificate), to: "\(tls)/client-cloud-controller.crt")
    try host.write(pem(StatusSamples.expiredCertificate), to: "\(tls)/client-kube-proxy.crt")
    try host.write(pem(StatusSamples.expiredCertificate), to: "\(tls)/client-k3s-controller.crt")
    try host.write(
      pem(StatusSamples.oneYearCertificate), to: "\(tls)/client-k3s-cloud-controller.crt")
    try host.write(
      "subject=x\r\n" + pem(StatusSamples.expiredCertificate.pemWrapped),
      to: "\(tls)/etcd/client.crt")
    try host.write("nothing of the sort\n", to: "var/lib/rancher/k3s/agent/serving-kubelet.crt")
    try host.write(pem("MIIB"), to: "var/lib/rancher/k3s/agent/client-kubelet.crt")
    let read = try readFact(CertificateExpiries.fact, in: shell)
    #expect(
      Dictionary(uniqueKeysWithValues: read.entries.map { ($0.file, $0.expiresAt) }) == [
        "server/tls/client-admin.crt": 1_730_419_200, "server/tls/server-ca.crt": 2_614_636_800,
        "server/tls/client-k3s-cloud-controller.crt": 1_730_419_200,
        "server/tls/etcd/client.crt": 1_699_574_400,
      ])
    #expect(read.earliest?.file == "server/tls/etcd/client.crt")
    #expect(
      read.unreadableFiles.sorted() == ["agent/client-kubelet.crt", "agent/serving-kubelet.crt"])
  }

  @Test("truncated or corrupt certificates do not crash the parser")
  func brokenCertificates() throws {
    let certificate = try #require(Base64.decode(StatusSamples.oneYearCertificate))
    #expect(CertificateValidity(der: certificate)?.end == 1_730_419_200)
    for length in 0..<certificate.count where length < 120 {
      #expect(CertificateValidity(der: Array(certificate.prefix(length)))?.end == nil)
    }
    for index in certificate.indices {
      var corrupted = certificate
      corrupted[index] = 0xFF
      _ = CertificateValidity(der: corrupted)?.end
    }
  }

  @Test("reads each unit's restart count regardless of property order", arguments: shells)
  func restarts(shell: String) throws {
    try host.program(
      "systemctl", #"printf '%s\n' NRestarts=41 Id=k3s.service '' Id=k3s-agent.service NRestarts=0"#
    )
    #expect(try readFact(HostVitals.fact, in: shell).restarts == ["k3s": 41, "k3s-agent": 0])
  }
}

// MARK: - The API

extension StatusFactsTests {
  @Test("parses the rows for nodes, UpgradePlans and pods", arguments: shells)
  func parsesRows(shell: String) throws {
    try stubK3s(
      """
      *api-resources*) printf '%s\\n' nodes plans.upgrade.cattle.io plans.example.org ;;
      *' nodes,plans.upgrade.cattle.io,jobs.batch '*)
        printf '%s\\n' \((StatusSamples.nodes + StatusSamples.plans).map(shellQuoted).joined(separator: " ")) ;;
      *phase=Failed*) ;;
      *pods*) printf '%s\\n' \(StatusSamples.pods.map(shellQuoted).joined(separator: " ")) ;;
      """)
    let messages = try readFact(ClusterAPIFacts.fact, in: shell)
    let worker = try #require(messages.conditions?["worker-1"])
    #expect(!worker.isServer && worker.isCordoned && worker.cordonPurpose == "apply-1")
    #expect(worker.planHashes == ["agents": "abc", "other": "def"])
    #expect(worker.pressures == ["DiskPressure"])
    #expect(worker.reason == "KubeletNotReady" && worker.message == "no network: is it on?")
    #expect(messages.conditions?["master-1"]?.isServer == true)
    #expect(messages.plans.map(\.name) == ["agents"])
    #expect(messages.plans.first?.applying == ["worker-1", "worker-2"])
    #expect(
      messages.pods?.pods.map { "\($0.namespace)/\($0.name) \($0.reason) \($0.node ?? "nowhere")" }
        == [
          "default/web-1 CrashLoopBackOff worker-1", "kube-system/new ContainerCreating nowhere",
        ])
    #expect(messages.pods?.pods.map(\.isRecent) == [false, true])
    #expect(messages.pods?.count == 2)
  }

  @Test("returns an empty list of UpgradePlans if their CRD is not installed")
  func noPlans() throws {
    try stubK3s(
      """
      *plans.upgrade*) echo 'error: the server does not have a resource type "plans"' >&2; exit 1 ;;
      *) exit 0 ;;
      """)
    let messages = try readFact(ClusterAPIFacts.fact)
    #expect(messages.plans == [] && messages.conditions == [:] && messages.pods?.count == 0)
  }

  @Test("Velero's objects are requested only if its CRDs exist", arguments: shells)
  func backups(shell: String) throws {
    try stubK3s("*velero*) : > \(host.root.path)/asked-velero ;;")
    #expect(try readFact(ClusterAPIFacts.fact, in: shell).backupSchedules == [])
    #expect(!FileManager.default.fileExists(atPath: host.path("asked-velero")))

    let discovery = "*api-resources*) printf '%s\\n' nodes backups.velero.io schedules.velero.io ;;"
    let time = "2023-11-14T22:13:20Z"
    let rows = [
      "velero-Schedule\tvelero\tdaily\tEnabled\t\(time)\t\t\t\t0 2 * * *",
      "velero-Backup\tvelero\tdaily-1\tFailed\t\(time)\t\(time)\tdaily\tdenied\nunlisted objects",
    ].map(shellQuoted).joined(separator: " ")
    try stubK3s("\(discovery)\n*velero*) printf '%s\\n' \(rows) ;;")
    let listed = try readFact(ClusterAPIFacts.fact, in: shell)
    #expect(listed.backupSchedules.map(\.expression) == ["0 2 * * *"])
    #expect(listed.backupSchedules.first?.backups.map(\.message) == ["denied"])
    #expect(listed.listError == nil && listed.backupListError == nil)

    try stubK3s("\(discovery)\n*velero*) echo 'error: timeout' >&2; exit 1 ;;")
    let failed = try readFact(ClusterAPIFacts.fact, in: shell)
    #expect(failed.backupListError == "error: timeout" && failed.listError == nil)
  }

  @Test("lists at most 200 pods, plus all pods in kube-system")
  func manyPods() throws {
    try stubK3s(
      """
      *phase=Failed*) ;;
      *pods*) i=0; while [ $i -lt 250 ]; do i=$((i + 1))
        echo "apps web-$i 0/1 Error 0 3d 10.42.0.1 worker-1 <none> <none>"; done
        echo "kube-system coredns-1 0/1 Error 0 3d 10.42.0.2 worker-1 <none> <none>" ;;
      *) exit 1 ;;
      """)
    let messages = try readFact(ClusterAPIFacts.fact)
    #expect(messages.pods?.count == 251 && messages.pods?.pods.count == 201)
    #expect(messages.pods?.pods.last?.name == "coredns-1")
    #expect(messages.conditions == nil)
  }

  @Test(
    "ignores the failed pods of completed Jobs, and reports other failed pods",
    arguments: shells)
  func podsOfJobs(shell: String) throws {
    try stubK3s(
      """
      *'-o wide -L job-name --field-selector=status.phase!=Succeeded,status.phase!=Failed'*) ;;
      *'-o wide -L job-name --field-selector=status.phase=Failed,spec.restartPolicy!=Always'*)
        printf '%s\\n' \(StatusSamples.podsOfJobs.map(shellQuoted).joined(separator: " ")) ;;
      *jobs*) printf '%s\\n' \(StatusSamples.jobs.map(shellQuoted).joined(separator: " ")) ;;
      *) exit 1 ;;
      """)
    let pods = try #require(try readFact(ClusterAPIFacts.fact, in: shell).pods)
    #expect(
      pods.pods.map { "\($0.namespace)/\($0.name)" } == [
        "system-upgrade/apply-agents-on-b-x", "shop/apply-agents-on-a-y", "shop/gone-z",
        "shop/alone",
      ])
    #expect(pods.count == 4)
  }

  @Test("still reports all pods and nodes if Jobs cannot be listed")
  func toleratesJobListFailure() throws {
    try stubK3s(
      """
      *phase=Failed*) ;;
      *pods*) printf '%s\\n' \(StatusSamples.podsOfJobs.map(shellQuoted).joined(separator: " ")) ;;
      *jobs*) printf '%s\\n' \(StatusSamples.nodes.map(shellQuoted).joined(separator: " ")); exit 1 ;;
      *) exit 1 ;;
      """)
    let messages = try readFact(ClusterAPIFacts.fact)
    #expect(messages.pods?.count == 5 && messages.conditions?.count == 2)
  }

  @Test(
    "omits a HelmChart from the status if its install Job could not be listed", arguments: [0, 1])
  func chartWithoutJob(status: Int) throws {
    let cells = ["component", "HelmChart", "shop", "web", "1"] + Array(repeating: "", count: 12)
    let chart = (cells + ["helm.cattle.io/v1", "", "", ""]).joined(separator: "\t")
    try stubK3s("*jobs*) echo '\(chart)'; exit \(status) ;;")
    #expect(try readFact(ClusterAPIFacts.fact).components.count == 1 - status)
  }

  @Test(
    "reports errors from kubectl api-resources and get, except for unrelated API groups",
    arguments: [
      ("*api-resources*) echo 'error: timeout' >&2; exit 1 ;;", "error: timeout"),
      ("*jobs*) echo 'Error from server: webhook' >&2; exit 1 ;;", "Error from server: webhook"),
      (
        "*api-resources*) echo nodes; echo 'error: helm.cattle.io/v1: stale' >&2; exit 1 ;;",
        "error: helm.cattle.io/v1: stale"
      ),
      ("*api-resources*) echo nodes; echo 'error: metrics.k8s.io/v1: stale' >&2; exit 1 ;;", ""),
    ])
  func listErrors(answer: String, expected: String) throws {
    try stubK3s(answer)
    let output = Fact(
      "output", command: ClusterAPIFacts.fact.request.program, parse: { $0 }, summary: \.output)
    #expect(FactLines(try readFact(output).output).all("unlisted").joined() == expected)
  }

  @Test("reports the failing checks of an unready API, and stops querying it", arguments: shells)
  func reportsUnreadyAPI(shell: String) throws {
    let fact = Fact(
      "state", command: K3sHostState.requestWithoutUpgradingNodes.program,
      parse: K3sHostState.fact.parse, summary: K3sHostState.fact.summary)
    try stubK3s(
      """
      *readyz*) echo 'Error from server (InternalError): an error on the server ("[+]ping ok' >&2
        echo '[-]etcd failed: reason withheld' >&2
        echo '[-]poststarthook/rbac/bootstrap-roles failed: reason withheld' >&2; exit 1 ;;
      *) : > \(host.root.path)/asked-more ;;
      """)
    let failing = try readFact(fact, in: shell)
    #expect(!failing.apiIsReady)
    #expect(failing.failingChecks == ["etcd", "poststarthook/rbac/bootstrap-roles"])
    #expect(!FileManager.default.fileExists(atPath: host.path("asked-more")))
    try stubK3s("*) echo 'connection refused' >&2; exit 1 ;;")
    let unreachable = try readFact(fact, in: shell)
    #expect(!unreachable.apiIsReady && unreachable.failingChecks.isEmpty)
    try stubK3s("*readyz*) printf ok ;;")
    #expect(try readFact(fact, in: shell).apiIsReady)
  }

  @Test("derives several facts from a single node query", arguments: shells)
  func splitsSharedNodeQuery(shell: String) throws {
    let requests = ["a", "b", "c"].map {
      FactRequest(id: FactID($0), command: "{.\($0)}", batchScript: NodeQuery.program)
    }
    let script = ObservationScript(requests, nonce: "nonce")
    let text = String(
      decoding: script.text(key: SecretValue("key"), now: 0).reveal(), as: UTF8.self)
    let outputs = { () throws -> [String?] in
      let result = try host.run(script: text, in: shell)
      let answers = try script.answers(in: result.output, key: SecretValue("key"))
      return requests.map { answers[$0.id]?.output }
    }
    try stubK3s(
      #"""
      *'={.a}helix-next{"\n"}{.b}helix-next{"\n"}{.c}') printf '%s\n' 1 2 helix-next helix-next 3 ;;
      """#)
    #expect(try outputs() == ["1\n2\nanswered\n", "answered\n", "3\nanswered\n"])
    try stubK3s("*) echo 1; exit 1 ;;")
    #expect(try outputs() == ["silent\n", "silent\n", "silent\n"])
  }

  @Test("rejects incomplete output instead of treating it as empty")
  func incompleteOutput() {
    let truncated = FactAnswer(status: 137, output: "ready\nnode\tserver")
    #expect(throws: Diagnostic.self) { try ClusterAPIFacts.fact.parse(truncated) }
    #expect(throws: Diagnostic.self) { try EtcdMetrics.fact.parse(truncated) }
    #expect(throws: Diagnostic.self) { try CertificateExpiries.fact.parse(truncated) }
    #expect(throws: Diagnostic.self) { try HostVitals.fact.parse(truncated) }
  }
}

// MARK: - Helpers

extension StatusFactsTests {
  private func readFact<Value>(_ fact: Fact<Value>, in shell: String = "sh") throws -> Value {
    try fact.parse(host.answer(to: fact.request, in: shell))
  }

  /// Stubs an active k3s service and the `k3s` command.
  ///
  /// `cases` contains the shell `case` branches that match the command's arguments.
  private func stubK3s(_ cases: String) throws {
    try host.program("systemctl", #"printf '%s\n' Id=k3s.service ActiveState=active ''"#)
    try host.program("k3s", "case \"$*\" in\n\(cases)\nesac")
  }

}

extension String {
  /// The text wrapped at 64 characters, as in a PEM file.
  fileprivate var pemWrapped: String {
    stride(from: 0, to: count, by: 64).map { String(dropFirst($0).prefix(64)) }
      .joined(separator: "\r\n")
  }
}
