import HelixCluster
@testable import HelixFailover
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("cleaning up after Cilium and kube-vip", .needsRootOrUserNamespace)
struct NetworkCleanupTests {
  enum Operation: CaseIterable { case uninstall, fence, siteCheck }

  private let host: ShellHost

  init() throws {
    host = try ShellHost.withSystemd()
    try host.install(NodeScripts.kill, at: K3sPaths.killScript)
    try host.stub("getent", #"[ "$2" = api.example ] && echo '192.0.2.9 STREAM api.example'"#)
  }

  private func script(_ operation: Operation, _ cleanup: NetworkCleanup) throws -> String? {
    switch operation {
    case .uninstall: return NodeScripts.uninstallInstruction(.agent, cleanup: cleanup).script
    case .fence:
      return K3sStop(host: "a", movedTo: "b", cleanup: cleanup).stop(activeSite: "b").script
    case .siteCheck:
      try host.stub("sleep", "")
      try host.stub(
        "curl", #"printf '  "number" : 1,\n  "place" : "b",\n  "stage" : "serving"\nstatus 200'"#)
      return "set +eu -- leave\n\(SiteCheckFiles.text(at: "home", cleanup: cleanup))"
    }
  }

  /// Runs an operation in new namespaces, and returns the remaining links and addresses.
  ///
  /// The host's inventory address is 192.0.2.5.
  private func network(after operation: Operation, endpoint: String, setup: String) throws -> String
  {
    let text = try #require(
      try script(operation, NetworkCleanup(arguments: [endpoint, "192.0.2.5"])))
    try host.install(text, at: "/operation")
    let result = try host.applyIsolated(
      """
      ip link add eth0 up type veth
      ip link set lo up
      add() { ip address add dev eth0 "$@"; }
      put() { mkdir -p "${1%/*}"; echo "$2" >"$1"; }
      \(setup)
      sh -eu operation
      ip -brief address
      """)
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  @Test(
    "removes Cilium's links and rules and the endpoint's address", arguments: Operation.allCases)
  func cleansUp(operation: Operation) throws {
    let own = "-A INPUT -i cilium_host -j ACCEPT\n"
    try host.write(":CILIUM_INPUT - [0:0]\n-A INPUT -j OLD_CILIUM_INPUT\n\(own)", to: "rules")
    try host.stub("iptables-legacy-save", "cat rules")
    try host.stub("iptables-legacy-restore", "cat >rules")
    let files = ["05-cilium.conflist", "87-podman.conflist.cilium_bak"]
    for file in files { try host.write("{}", to: "etc/cni/net.d/\(file)") }
    let left = try network(
      after: operation, endpoint: "192.0.2.9",
      setup: """
        add 192.0.2.1/24; add 192.0.2.8/32; add 192.0.2.9/32
        ip link add cilium_host type veth peer name cilium_net
        for name in cilium_vxlan lxc_health lxcbr0; do ip link add $name type veth; done
        """)
    #expect(["cilium", "lxc_health", "192.0.2.9"].filter { left.contains($0) } == [], "\(left)")
    #expect(left.contains("192.0.2.1/24 192.0.2.8/32") && left.contains("lxcbr0"), "\(left)")
    #expect(try host.read("rules") == own)
    let kept = operation == .uninstall ? ["87-podman.conflist"] : files
    #expect(
      try host.files(below: ["etc/cni/net.d"]).keys.sorted() == kept.map { "etc/cni/net.d/\($0)" })
  }

  @Test(
    "removes an additional endpoint address in each of its forms",
    arguments: [
      ("api.example", "add 192.0.2.1/24; add 192.0.2.9/32"),
      ("192.0.2.9", "add 192.0.2.1/24; add 192.0.2.9/24"),
      ("192.0.2.9", "add 192.0.2.9/32 preferred_lft 0; add 192.0.2.1/24"),
      ("192.0.2.9", "ip address add 192.0.2.9/32 dev lo scope host"),
      ("2001:DB8:0::9", "add 2001:db8::1/64; add 2001:db8::9/128"),
    ])
  func removesAddress(endpoint: String, setup: String) throws {
    let left = try network(after: .fence, endpoint: endpoint, setup: setup)
    #expect(!left.contains("9/"), "\(left)")
  }

  @Test(
    "keeps the host's own address when it is the endpoint",
    arguments: [
      ("192.0.2.9", "add 192.0.2.9/32; add 192.0.2.1/32"),
      ("192.0.2.9", "add 10.0.0.1/24; add 192.0.2.9/24"),
      ("192.0.2.5", "add 192.0.2.1/24; add 192.0.2.5/32"),
      ("192.0.2.9", "add 192.0.2.1/24; add 192.0.2.9/32 valid_lft 600 preferred_lft 600"),
      (
        "192.0.2.9",
        "add 192.0.2.1/24; add 192.0.2.9/32; ip route add default dev eth0 src 192.0.2.9"
      ),
      ("192.0.2.9", "add 192.0.2.1/24; add 192.0.2.9/32; put /etc/netplan/a.yaml '- 192.0.2.9/32'"),
      (
        "192.0.2.9",
        "add 192.0.2.1/24; add 192.0.2.9/32; put /etc/rancher/k3s/config.yaml 'node-ip: 192.0.2.9'"
      ),
      ("2001:db8::9", "add 2001:db8::9/128; add 2001:db8::1/128"),
    ])
  func keepsAddress(endpoint: String, setup: String) throws {
    let left = try network(after: .fence, endpoint: endpoint, setup: setup)
    #expect(left.contains("\(endpoint)/"), "\(left)")
  }

  @Test("lets only a kube-vip pod release its addresses")
  func terminatesKubeVIP() throws {
    try host.stub(
      "kube-vip",
      """
      trap 'sleep 0.3; ip address delete $1/32 dev eth0; exit' TERM
      ip address add $1/32 dev eth0
      : >"started-$1"
      sleep 600 & wait
      """)
    let left = try network(
      after: .fence, endpoint: "",
      setup: """
        shim=/var/lib/rancher/k3s/data/0123/bin/containerd-shim-runc-v2
        mkdir -p "${shim%/*}"; ln -s /bin/sh "$shim"
        "$shim" -c 'kube-vip 192.0.2.7; true' &
        sh -c 'kube-vip 192.0.2.8; true' &
        until [ -e started-192.0.2.7 ] && [ -e started-192.0.2.8 ]; do sleep 0.05; done
        """)
    #expect(!left.contains("192.0.2.7") && left.contains("192.0.2.8"), "\(left)")
  }
}
