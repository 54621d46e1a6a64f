import Foundation
import HelixModel
import HelixPlan
@testable import HelixPreflight
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("preflight checks of firewalls")
struct FirewallTests {
  private static let nodes = "server master-1 fresh\nserver master-2 fresh\nagent worker-1 fresh"
  private static let everyPort = "6443/tcp, 2379/tcp, 2380/tcp, 8472/udp, 10250/tcp"

  private func firewallFixture(_ name: String) throws -> String {
    try String(
      contentsOf: fixtureDirectory(of: "HelixPreflightTests").appending(
        path: "firewalls/\(name).txt"), encoding: .utf8)
  }

  /// Returns a scenario in which one host has the firewall rules from a fixture.
  private func scenario(_ cluster: String, _ firewall: String, on host: String = "master-1") throws
    -> K3sScenario
  {
    var scenario = try K3sScenario(cluster)
    for member in scenario.cluster.hosts {
      scenario.answers["\(member.name)/shared-address"] = "whole\n"
    }
    try scenario.setMachine(of: host, adding: "interface eth0 {address}/24")
    scenario.answers["\(host)/k3s-firewall"] = try firewallFixture(firewall)
    return scenario
  }

  @Test(
    "refuses to install a node only if its firewall definitely blocks a required port",
    arguments: [
      ("ufw-default", ["refused: ufw on master-1 blocks \(everyPort) from master-2, worker-1"]),
      (
        "ufw-api-only",
        [
          "refused: ufw on master-1 blocks 2379/tcp, 2380/tcp, 8472/udp, 10250/tcp from master-2, worker-1"
        ]
      ),
      (
        "firewalld-default",
        ["refused: firewalld on master-1 blocks \(everyPort) from master-2, worker-1"]
      ),
      (
        "firewalld-zones",
        ["refused: firewalld on master-1 blocks 6443/tcp, 8472/udp, 10250/tcp from worker-1"]
      ),
      (
        "nftables-set",
        ["refused: nftables on master-1 blocks 6443/tcp, 8472/udp, 10250/tcp from worker-1"]
      ),
      (
        "nftables-unknown-match",
        ["warning: nftables on master-1 may block \(everyPort) from master-2, worker-1, pods"]
      ),
      ("nftables-accept", []),
    ] as [(String, [String])])
  func blockedPorts(firewall: String, expected: [String]) throws {
    #expect(try scenario(Self.nodes, firewall).plan().preflight == expected)
  }

  @Test(
    "the suggested commands open every required port", arguments: ["ufw", "firewalld", "nftables"])
  func suggestedFixOpensPorts(name: String) throws {
    func plan(_ state: String) throws -> Plan {
      var scenario = try scenario("endpoint 192.0.2.10\n\(Self.nodes)", "\(name)-\(state)")
      scenario.cluster.usesVirtualIP = name != "ufw"
      return try scenario.plan()
    }
    let remedy = try plan("default").preflightRemedy
    let script = shellQuoted(String(try firewallFixture("\(name)-fix").dropLast()))
    #expect(remedy.hasSuffix(": helix-infra exec --become master-1 -- \(script)"), "\(remedy)")
    #expect(try plan("fixed").preflight == [])
  }

  @Test("the suggested fix uses the firewalld zone that handles the blocked traffic")
  func fixUsesMatchingZone() throws {
    #expect(
      try scenario(Self.nodes, "firewalld-zones").plan().preflightRemedy.contains(
        "--zone=internal "))
  }

  @Test(
    "the suggested firewall rule allows a subnet instead of single addresses if there are many nodes"
  )
  func fixUsesSubnet() throws {
    let agents = (1...17).map { "agent worker-\($0) fresh" }.joined(separator: "\n")
    let remedy = try scenario("server master-1 fresh\n\(agents)", "ufw-default").plan()
      .preflightRemedy
    #expect(remedy.contains("for a in 192.0.2.0/24; do"))
  }

  @Test("a firewall that blocks VRRP traffic causes a warning, not an error")
  func vrrp() throws {
    var scenario = try scenario("endpoint 192.0.2.10\n\(Self.nodes)", "ufw-fixed")
    scenario.cluster.usesVirtualIP = true
    #expect(try scenario.plan().preflight == ["warning: ufw on master-1 blocks VRRP from master-2"])
  }

  @Test(
    "the port of the pod network depends on the CNI plugin",
    arguments: [
      ("vxlan", "refused", "8472/udp, "), ("wireguard-native", "warning", "51820/udp, "),
      ("none", "warning", "8472/udp, "), ("host-gw", "warning", ""),
    ])
  func podNetworkPortPerBackend(name: String, status: String, port: String) throws {
    let cluster =
      "server-config flannel-backend \(name)\nserver master-1 fresh\nagent worker-1 fresh"
    #expect(
      try scenario(cluster, "ufw-default", on: "worker-1").plan().preflight == [
        "\(status): ufw on worker-1 blocks \(port)10250/tcp from master-1"
      ])
  }

  @Test("a server firewall that blocks agents causes a warning and prevents installing new agents")
  func runningServer() throws {
    let blocks = "ufw on master-1 blocks 6443/tcp, 8472/udp, 10250/tcp from worker-1"
    let running = try scenario("server master-1 server\nagent worker-1 agent", "ufw-default")
    #expect(try running.plan().preflight == ["warning: \(blocks)"])
    var joining = try scenario("server master-1 server\nagent worker-1 fresh", "ufw-default")
    let task = ResourceAddress(host: "master-1", kind: "task", name: "Open the ports")
    #expect(
      try joining.plan(afterChanging: task).preflight == [
        "warning: \(blocks)", "deferred: \(blocks)",
      ])
    joining.cluster.limit = ["worker-1"]
    #expect(try joining.plan().preflight == ["refused: \(blocks)"])
  }

  @Test("warns if the firewall of a single node may block pod traffic")
  func warnsAboutPodTraffic() throws {
    #expect(
      try scenario("server master-1 fresh", "ufw-default").plan().preflight == [
        "warning: ufw on master-1 may block 6443/tcp, 10250/tcp from pods"
      ])
  }

  @Test(
    "blocked traffic from nodes that may be behind NAT causes a warning, not an error"
  )
  func warnsAboutRoutedPeers() throws {
    var scenario = try scenario(Self.nodes, "nftables-set")
    try scenario.setMachine(of: "master-1", adding: "interface eth0 {address}/32")
    #expect(try scenario.plan().preflight.map { $0.hasPrefix("warning") } == [true])
  }

  @Test(
    "warns instead of failing if the firewall rules cannot be parsed",
    arguments: ["ufw-default", "nftables-default", "firewalld-default"])
  func warnsAboutTruncatedRules(name: String) throws {
    var scenario = try scenario(Self.nodes, name)
    let text = try firewallFixture(name)
    scenario.answers["master-1/k3s-firewall"] = String(text.prefix(text.count / 4))
    #expect(try scenario.plan().preflight.map { $0.hasPrefix("warning") } == [true])
  }

  /// Returns the firewall fact output for a host with ufw enabled and the given `nft` and `iptables` stubs.
  private func firewallAnswer(on host: ShellHost, nft: String = "", iptables: String = "") throws
    -> String
  {
    try host.write("ENABLED=yes\n", to: "etc/ufw/ufw.conf")
    try host.program("nft", nft)
    try host.program("iptables", iptables)
    try host.program("ip6tables", "")
    try host.program("systemctl", "exit 3")
    return try host.run(script: Firewall.fact.request.command).output
  }

  @Test("skips blocklists and the kube-proxy table when reading nftables rules")
  func largeRuleset() throws {
    let host = try ShellHost()
    try host.write(try firewallFixture("nftables-blocklist"), to: "listings")
    let output = try firewallAnswer(
      on: host,
      nft: """
        listing() { sed -n "$1s/^[^{]*//p" "$ROOT/listings"; }
        case "$*" in
        *chains) for table in 'inet filter' 'ip kube-proxy'; do
          printf 'table %s {\\nchain input {\\ntype filter hook input priority 0;\\n}\\n}\\n' "$table"
        done ;;
        '-j -t list table inet filter') listing 1 ;;
        '-j list map inet filter ports') listing 2 ;;
        '-j list set inet filter nodes') listing 3 ;;
        *) exit 1 ;;
        esac
        """)
    #expect(try !host.calls.contains { $0.hasSuffix(" bad") || $0.contains("kube-proxy") })
    var scenario = try scenario(Self.nodes, "nftables-blocklist")
    #expect(try output.hasSuffix(firewallFixture("nftables-blocklist")))
    scenario.answers["master-1/k3s-firewall"] = output
    #expect(try scenario.plan().preflight == [])
  }

  @Test(
    "does not warn about firewall rules created for network policies",
    arguments: [
      (
        "vxlan", "ufw-default", "",
        "-A INPUT -m comment --comment \"KUBE-ROUTER rule\" -m mark --mark 0x20000/0x20000 -j ACCEPT"
      ),
      (
        "none", "ufw-fixed",
        """
        -N cali-INPUT
        -N cali-wl-to-host
        -A INPUT -m comment --comment "cali:Cz_u1IQiXIMmKD4c" -j cali-INPUT
        -A cali-INPUT -i cali+ -g cali-wl-to-host
        -A cali-wl-to-host -m comment --comment "Unknown interface" -j DROP
        """, ""
      ),
    ])
  func networkPolicies(backend: String, firewall: String, first: String, last: String) throws {
    let host = try ShellHost()
    let rules = try firewallFixture(firewall).split(separator: "\n").filter {
      $0.hasPrefix("iptables -")
    }
    .map { String($0.dropFirst("iptables ".count)) }
    try host.write(([first] + rules + [last, ""]).joined(separator: "\n"), to: "rules")
    var scenario = try scenario(
      "server-config flannel-backend \(backend)\nserver master-1 fresh", firewall)
    let output = try firewallAnswer(on: host, iptables: "grep . \"$ROOT/rules\"")
    #expect(output.contains("ufw-user-input"))
    scenario.answers["master-1/k3s-firewall"] = output
    #expect(try scenario.plan().preflight == [])
  }

  @Test("reads the firewall rules without running ufw or firewall-cmd")
  func avoidsSlowPrograms() throws {
    let host = try ShellHost()
    for name in ["ufw", "firewall-cmd"] { try host.program(name, "touch \"$ROOT/slow\"") }
    for name in ["nft", "iptables", "ip6tables", "systemctl"] { try host.program(name, "exit 0") }
    #expect(try host.ask(Firewall.fact).filters.map(\.manager) == [.firewalld])
    #expect((try? host.read("slow")) == nil)
  }
}
