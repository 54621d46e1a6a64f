import Foundation
@testable import HelixApp
@testable import HelixCLI
import HelixModel
import HelixPlan
import HelixRun
import ResourceTestSupport
import TestSupport
import Testing

/// Limits the number of kubectl calls, because each call costs a real server 0.1 to 0.3 s of CPU time.
@Suite("the number of kubectl calls")
struct KubectlCallsTests {
  @Test("planning the example project calls kubectl once per server")
  func plan() throws {
    let request = PlanRequest(
      inventory: repository.appending(path: "inventory").path,
      playbooks: [repository.appending(path: "playbooks/site.yaml").path])
    let requests = try Project.load(request, catalogue: .all, reader: DiskSourceReader()).desired
      .requiredFacts
    for server: HostName in ["master-1", "master-2", "master-3"] {
      let calls = try kubectlCalls(for: try #require(requests[server]))
      #expect(calls.count == 1, "\(calls)")
    }
  }

  @Test("status calls kubectl six times on the first server and never on the others")
  func status() throws {
    let rounds = try statusCase("snapshot-too-old").observe().rounds
    let counts = try ["master-1", "master-2", "master-3"].map { (server: HostName) in
      try rounds.compactMap { $0[server] }.flatMap(kubectlCalls).count
    }
    #expect(counts == [6, 0, 0])
  }

  @Test("status runs at most two commands on each host", arguments: StatusCase.all)
  func limitsCommandsPerHost(_ fixture: StatusCase) throws {
    let hosts = try fixture.observe().rounds.flatMap(\.keys)
    #expect(hosts.allSatisfy { host in hosts.count { $0 == host } <= 2 })
  }

  private func statusCase(_ name: String) throws -> StatusCase {
    try #require(StatusCase.all.first { $0.testDescription == name })
  }

  /// Runs the fact scripts against a kubectl stub, and returns the kubectl calls.
  ///
  /// The stub simulates a cluster with Flux, charts, UpgradePlans and a failed Job pod.
  private func kubectlCalls(for requests: [FactRequest]) throws -> [String] {
    let root = try ScratchFolder()
    try root.program(
      "#!/bin/sh\nprintf '%s\\n' Id=k3s.service ActiveState=active ''\n", "bin/systemctl")
    try root.program(
      """
      #!/bin/sh
      [ "$1" = kubectl ] || exit 0
      printf '%.70s\\n' "$*" | head -n 1 >>\(root.file("calls"))
      case "$*" in
      *readyz*) printf ok ;;
      *api-resources*) printf '%s\\n' helmreleases.helm.toolkit.fluxcd.io helmcharts.helm.cattle.io \\
        plans.upgrade.cattle.io ;;
      *' pods '*wide*) echo 'shop backup-x 0/1 Error 0 3m 10.42.1.9 worker-1 <none> <none> backup' ;;
      esac
      """, "usr/local/bin/k3s")
    try root.write("key", to: "var/lib/rancher/k3s/server/tls/client-admin.key")
    try root.program(
      """
      #!/bin/sh
      case "$*" in
      */readyz) printf ok ;;
      */readyz*/jobs*) echo 'ok{"kind":"JobList","apiVersion":"batch/v1","metadata":{},"items":[]}' ;;
      *) exit 7 ;;
      esac
      """, "bin/curl")
    let script = ObservationScript(
      requests.filter { renderScript($0.batchScript ?? $0.program).contains("kubectl ") },
      nonce: "nonce")
    let text = String(
      decoding: script.text(key: SecretValue("key"), now: 0).reveal(), as: UTF8.self)
    let relocated = ["/etc/rancher", "/usr/local/bin", "/var/lib"].reduce(text) {
      $0.replacing($1, with: root.path + $1)
    }
    let ran = try run(script: "PATH=\(root.path)/bin:$PATH\n\(relocated)")
    _ = try script.answers(in: ran.output, key: SecretValue("key"))
    return root.text(of: "calls").split(separator: "\n").map(String.init)
  }
}
