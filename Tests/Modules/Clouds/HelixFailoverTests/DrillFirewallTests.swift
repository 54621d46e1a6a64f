import Foundation
@testable import HelixFailover
import HelixModel
import TestSupport
import Testing

@Suite(
  "the drill firewall in a network namespace", .needsRootOrUserNamespace,
  .enabled(if: FileManager.default.fileExists(atPath: "/usr/sbin/nft"), "needs nftables"))
struct DrillFirewallTests {
  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    let firewall = DrillFirewall(
      host: "pilot-agent-1", nodeName: "pilot-agent-1",
      kubeconfig: try folder.write("{}", to: "kubeconfig"), machines: [], networks: [],
      veleroNamespace: "velero")
    try install(firewall.exemptionsScript, as: "exemptions")
    try install(
      DrillFirewall.rulesScript(allowing: ["10.42.0.0/16", "192.0.2.3", "2001:db8::3/128"]),
      as: "firewall")
    try folder.program("#!/bin/sh\ncase $* in *' jobs '*) cat jobs ;; *) cat pods ;; esac\n", "k3s")
  }

  private func install(_ script: String, as name: String) throws {
    try folder.write(
      script.replacing("/usr/local/bin", with: folder.path)
        .replacing(DrillFirewall.startTimeFile, with: folder.file("started")), to: name)
  }

  private func runOnNode(_ script: String) throws -> ProcessResult {
    try unshare([
      "--net", "--mount", "sh", "-ec", "PATH=/usr/sbin:/usr/bin:/bin\ncd \(folder.path)\n\(script)",
    ])
  }

  @Test("forwards packets only from exempt pods or to allowed destinations, in both IP families")
  func forwarding() throws {
    let result = try runOnNode(
      """
      mount -t tmpfs tmpfs /run
      ip netns add pod
      ip link add cni0 address 02:00:00:00:00:01 up type veth peer name eth0 netns pod
      ip link add out0 up type veth peer name out1
      ip link set out1 up
      ip -n pod link set eth0 up
      echo 1 | tee /proc/sys/net/ipv4/ip_forward >/proc/sys/net/ipv6/conf/all/forwarding
      connect() {
        ip address add "${1}1/$2" dev cni0 $4
        ip route add "$3" dev out0
        ip -n pod address add "${1}2/$2" dev eth0 $4
        ip -n pod neighbour add "${1}1" lladdr 02:00:00:00:00:01 dev eth0
        ip -n pod route add default via "${1}1"
      }
      connect 10.42.0. 24 192.0.2.0/24
      connect fd00:42:: 64 2001:db8::/64 nodad
      nft 'table inet seen { set ports { type inet_service; flags dynamic; }
        chain out { type filter hook postrouting priority 0; add @ports { udp dport }; }; }'
      send() { ip netns exec pod bash -c "echo >/dev/udp/192.0.2.$1/${2}4; echo >/dev/udp/2001:db8::$1/${2}6"; }
      seen() { nft list set inet seen ports | grep -o '90[0-9]*' | sort | xargs; }
      await() { for _ in $(seq 300); do send "$@"; seen | grep -q "${2}4 ${2}6" && break; sleep 0.1; done; }
      await 2 901
      sh firewall
      sh firewall
      send 2 902
      echo '| 2999-01-01T00:00:00Z|kube-system|ReplicaSet|a|kube-dns|10.42.0.2 fd00:42::2|dns' >pods
      sh exemptions
      await 2 903
      echo '| 2999-01-01T00:00:00Z|shop|ReplicaSet|b||10.42.0.2 fd00:42::2|shop' >pods
      sh exemptions
      send 2 904
      await 3 905
      seen
      """)
    #expect(result.output == "9014 9016 9034 9036 9054 9056\n", "\(result.all)")
  }

  @Test(
    "only pods confirmed to run CoreDNS, Velero or a restore may bypass the firewall")
  func exemptions() throws {
    let result = try runOnNode(
      """
      now=2999-01-01T00:00:00Z
      cat >pods <<END
      | $now|kube-system|ReplicaSet|a|kube-dns|10.42.0.1|coredns
      | $now|velero|PodVolumeRestore|a||10.42.0.2|velero/velero
      |$now |shop|Job|direct||10.42.0.3|restic
      | $now|shop|Job|manual||10.42.0.4|restic
      | $now|shop|Job|download||10.42.0.5|volsync
      | $now|shop|Job|upload||10.42.0.11|volsync
      | $now|shop|Job|scheduled||10.42.0.12|restic
      | |shop|Job|direct||10.42.0.13|restic
      $now| $now|velero|DaemonSet|a||10.42.0.14|velero/velero
      | 2001-01-01T00:00:00Z|velero|DaemonSet|a||10.42.0.15|velero/velero
      | $now|velero|Job|maintenance||10.42.0.16|velero/velero
      | $now|shop|ReplicaSet|a|kube-dns|10.42.0.17|velero/velero
      END
      cat >jobs <<END
      direct||
      manual|CronJob|manual
      download|ReplicationDestination|
      upload|ReplicationSource|
      scheduled|CronJob|
      END
      sh firewall
      for unreadable in nothing jobs pods; do
        rm -f "$unreadable"
        sh exemptions
        nft list set inet helix_drill exempt4 | grep -o '10.42.0.[0-9]*' | cut -d . -f 4 | sort | xargs
      done
      """)
    #expect(result.output == "1 2 3 4 5\n1 2\n\n", "\(result.all)")
  }
}
