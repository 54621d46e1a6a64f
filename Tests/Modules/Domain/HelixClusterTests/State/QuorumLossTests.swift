import Foundation
@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("plans when etcd has lost quorum")
struct QuorumLossTests {
  private static let etcd = component("etcd").map { "\($0)/etcd" }

  @Test(
    "refuses to plan without etcd quorum and suggests the recovery command",
    arguments: ["unreachable", "not-in-inventory", "reinstalled"])
  func suggestsRecoveryCommand(_ state: String) throws {
    let fixture = try #require(K3sCase.all.first { $0.name == "quorum-lost-servers-\(state)" })
    let result = try planCluster(fixture.cluster, fixture.observation())
    let remedies = result.refusals.compactMap(\.remedy?.text)
    #expect(result.graph.steps.map(\.id) == [])
    #expect(remedies.contains { $0.hasSuffix("helix-infra apply --lost master-2 --lost master-3") })
    #expect(!remedies.contains { $0.contains("from the inventory") })
  }

  @Test(
    "lists the voting members of a real etcd that restarted without quorum",
    .needsComponent("etcd"))
  func listsPeersWithoutQuorum() throws {
    let library = renderScript(Script(.etcdPeers)).replacing("2380", with: "$1")
    let status = renderScript(Script(.etcdStatus)).replacing("2381", with: "$3")
    let result = try ShellHost().run(
      .run(
        script: renderScript(
          """
          mkdir -p \(K3sDataDirectory.standard.etcdMember) \(K3sDataDirectory.standard.server)/tls/etcd && cd \(K3sDataDirectory.standard.server)/tls/etcd || exit
          own=peer-server-client new='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
          openssl req -x509 $new -keyout ca.key -out peer-ca.crt -subj /CN=ca 2>/dev/null
          openssl req $new -keyout $own.key -out request -subj /CN=peer 2>/dev/null
          echo subjectAltName=IP:127.0.0.1 >names
          openssl x509 -req -in request -CA peer-ca.crt -CAkey ca.key -CAcreateserial -extfile names \\
            -out $own.crt 2>/dev/null
          set -- $(python3 -c 'import socket
          ends = [socket.create_server(("127.0.0.1", 0)) for _ in range(6)]
          print(*[end.getsockname()[1] for end in ends])')
          peers=a-0123abcd=https://127.0.0.1:$1,b-0123abcd=https://127.0.0.1:$4
          member() {
            exec \(shellQuoted(try #require(Self.etcd))) --name "$1-0123abcd" --data-dir "$1" --initial-cluster "$peers" \\
              --listen-peer-urls "https://127.0.0.1:$2" --initial-advertise-peer-urls "https://127.0.0.1:$2" \\
              --listen-client-urls "http://127.0.0.1:$3" --advertise-client-urls "http://127.0.0.1:$3" \\
              --peer-cert-file $own.crt --peer-key-file $own.key --peer-trusted-ca-file peer-ca.crt \\
              --peer-client-cert-auth --listen-metrics-urls "http://127.0.0.1:$4" >"$1.log" 2>&1
          }
          await() {
            for _ in $(seq 1200); do
              curl -fsS --noproxy '*' -m 5 "http://127.0.0.1:$1" 2>/dev/null | grep -q "$2" && return
              sleep 0.1
            done
            exit 1
          }
          trap 'kill -9 $pids; wait' EXIT
          member a "$1" "$2" "$3" & pids=$!
          member b "$4" "$5" "$6" & pids="$pids $!"
          await "$3/health" '"true"'
          \(status)
          helix_etcd_api() { return 1; }
          \(library)
          helix_etcd "$@" >/dev/null
          helix_etcd_peers "$@"
          echo whole
          kill -9 $pids; wait
          member a "$1" "$2" "$3" & pids=$!
          await "$3/metrics" '^etcd_server_has_leader 0'
          helix_etcd "$@" >/dev/null
          for _ in $(seq 600); do helix_etcd_peers "$@" | grep . && break; sleep 0.1; done
          """)))
    #expect(result.output.hasPrefix("whole\n"), "\(result.all)")
    #expect(EtcdStatus(result.output)?.peers == ["a-0123abcd", "b-0123abcd"], "\(result.all)")
  }

  @Test(
    "lists voting members through the JSON API if the peer port is unavailable, even before etcd notices that its leader is lost",
    arguments: [0, 1])
  func jsonAPIFallback(hasLeader: Int) throws {
    let host = try ShellHost()
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/snap/db")
    try host.program(
      "curl",
      """
      case "$*" in
      */metrics*) echo etcd_server_has_leader \(hasLeader) ;;
      */member/list*) echo '{"header":{"member_id":"1"}, "members":[{"ID":"1", "name":"a-0123abcd"}, \
      {"ID":"2", "name":"b-0123abcd", "isLearner":true}]}' ;;
      *) exit 7 ;;
      esac
      """)
    let result = try host.run(
      .run(
        script: renderScript("\(ScriptLibrary.etcdStatus)\n\(ScriptLibrary.etcdPeers)\n")
          + "helix_etcd >/dev/null\nhelix_etcd_peers"))
    #expect(result.output == "peer a-0123abcd\n", "\(result.all)")
  }
}
