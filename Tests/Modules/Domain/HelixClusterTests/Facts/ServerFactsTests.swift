@testable import HelixCluster
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("facts that only servers read")
struct ServerFactsTests {
  static let shells = ["sh", "bash", "busybox sh"]
  private let host: ShellHost

  init() throws { host = try ShellHost.withSystemd() }

  @Test("kubectl decides unless curl finds a ready API without upgrade jobs", arguments: shells)
  func readiness(shell: String) throws {
    try host.write("key", to: "server/tls/client-admin.key")
    try host.program(
      "k3s", "case $* in *jobs*) echo 'job m2 ' ;; *) echo '[-]etcd failed'; exit 1 ;; esac")
    let script = renderScript(
      """
      \(ScriptLibrary.apiReadiness)
      helix_data=$ROOT
      helix_api_readiness true
      """)
    let list = #"{"kind":"JobList","apiVersion":"batch/v1","metadata":{},"items":"#
    try host.program("curl", "echo 'ok\(list)[]}'")
    #expect(try host.run(script: script, in: shell).output == "")
    let otherResults: [String] = [
      #"echo 'ok\#(list)[{"spec":{"items":[]}}]}'"#, "echo '\(list)[]}'", "printf ok",
      "echo 'ok\(list)[]}'; exit 28", "exit 127",
    ]
    for result in otherResults {
      try host.program("curl", result)
      let output = try host.run(script: script, in: shell).output
      #expect(output == "upgrading m2\napi-not-ready\napi-failing etcd\n", "\(result)")
    }
  }

  @Test("one download of etcd's metrics yields its role, size and peers", arguments: shells)
  func downloadsMetricsOnce(shell: String) throws {
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/snap/db")
    try host.program(
      "curl",
      """
      case $* in
      */metrics) printf 'etcd_%s\\n' 'server_has_leader 0' 'server_is_learner 1' \\
        'mvcc_db_total_size_in_bytes 4096' 'unused 1' ;;
      */members) echo '[{"id":1,"name":"a-0123abcd"}]' ;;
      *) exit 7 ;;
      esac
      """)
    let (state, output) = try host.askRaw(K3sHostState.fact, in: shell)
    #expect(state.etcdIsLearner && state.etcdStatus.peers == ["a-0123abcd"])
    #expect(EtcdMetrics.read(FactAnswer(status: 0, output: output))?.databaseBytes == 4096)
    #expect(!output.contains("etcd_unused"))
    let downloads = try host.calls.filter { $0.hasSuffix("/metrics") }
    #expect(downloads.count == 1)
  }

  @Test("a kubeconfig's server is the local server", arguments: shells)
  func localServer(shell: String) throws {
    let script = renderScript(
      "\(ScriptLibrary.localServer)\nhelix_find_server; echo \"$helix_url\"")
    #expect(try host.apply(script, in: shell).output == "https://127.0.0.1:6443\n")
    try host.write(
      "- cluster:\n    server: https://[::1]:7443\n  name: a\n", to: "etc/rancher/k3s/k3s.yaml")
    #expect(try host.apply(script, in: shell).output == "https://[::1]:7443\n")
  }

  @Test("the unredacted node list of status does not request the nodes' arguments")
  func omitsArguments() {
    #expect(NodeList.fact.request.command.contains("node-args"))
    #expect(!NodeList.requestWithoutArguments.command.contains("node-args"))
  }
}
