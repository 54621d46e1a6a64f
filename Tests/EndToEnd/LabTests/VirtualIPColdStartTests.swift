import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite(
    "virtual IP on a server with a leased address", .long,
    .disabled(if: Lab.isOfficialK3s, "only flannel 0.28 and later prefers a permanent address"))
  struct VirtualIPColdStartTests {
    private static let address = ExampleOptions.virtualIP
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 0)
      try lab.install(workingCopy.hosts)
      try workingCopy.apply()
    }

    @Test("status detects that flannel took the virtual IP, and the updated check prevents it")
    func coldStart() throws {
      // The lab makes the address permanent again whenever it starts the node.
      try shell(
        """
        mkdir -p /etc/systemd/system/keepalived.service.d
        printf '%s\\n' '[Service]' \\
          'ExecStartPre=/usr/bin/ip address change 10.77.0.11/24 dev eth0 valid_lft 86400 preferred_lft 86400' \\
          >/etc/systemd/system/keepalived.service.d/lease.conf
        systemctl daemon-reload
        """)
      try expectDetection()
      try expectUpdateInPlace()

      try lab.control("kill", "master-1")
      try workingCopy.powerOn("master-1")
      try waitForVirtualIP()
      try shell("ip -o address show to 10.77.0.11 | grep dynamic")
      #expect(try flannelAddress() == "10.77.0.11", "\(log)")
      // keepalived needs three seconds after a passed check, so the address alone could be right by luck.
      try shell(
        """
        passed=$(journalctl -b -u keepalived -o short-unix | awk -F . '/VRRP_Script.*succeeded/ { print $1; exit }')
        [ "$passed" -ge "$(stat -c %Y /run/flannel/subnet.env)" ]
        """)
      let status = try workingCopy.helix("status")
      #expect(!status.all.contains("flannel on"), "\(status.all)")
      try workingCopy.expectEmptyPlan()
      try expectCleanupOnReset()
    }

    /// Resets the server after adding what Cilium and kube-vip would leave.
    private func expectCleanupOnReset() throws {
      try workingCopy.setEndpoint(.external("10.77.0.101"))
      // The node's network outlives the test.
      defer { _ = try? lab.shell("master-1", "ip link delete cilium_host") }
      try shell(
        """
        ip address add 10.77.0.101/32 dev eth0 preferred_lft 0
        ip link add cilium_host type veth peer name cilium_net
        iptables -N CILIUM_INPUT
        iptables -A INPUT -j CILIUM_INPUT
        """)
      let reset = try workingCopy.helix("reset", "--auto-approve", "--no-snapshot")
      try #require(reset.status == 0, "\(reset.all)")
      let left = try shell("ip -brief address; iptables-save").lowercased()
      #expect(!left.contains("cilium") && !left.contains("10.77.0.101"), "\(left)")
      #expect(left.contains("10.77.0.11/24"), "\(left)")
    }

    /// Restarts k3s under a check that does not wait for flannel.
    private func expectDetection() throws {
      try shell("sed -i '1a exit 0' /etc/keepalived/k3s-api; systemctl restart keepalived")
      try waitForVirtualIP()
      try shell("systemctl restart k3s")
      try #require(try pollBlocking { try flannelAddress() == Self.address }, "\(log)")
      try workingCopy.expectAllNodesReady()
      let status = try workingCopy.helix("status")
      #expect(status.all.contains("flannel on master-1 uses virtual IP"), "\(status.all)")
    }

    private func expectUpdateInPlace() throws {
      let identity =
        "systemctl show -p MainPID k3s keepalived; journalctl -u keepalived | grep -c 'Entering FAULT' || true"
      let before = try shell(identity)
      try workingCopy.apply()
      // Wait long enough for two failed checks, which would release the address.
      Thread.sleep(forTimeInterval: 5)
      try shell("grep -qx 'exit 0' /etc/keepalived/k3s-api && exit 1; /etc/keepalived/k3s-api")
      #expect(try shell(identity) == before, "\(log)")
      #expect(try holdsVirtualIP(), "\(log)")
    }

    private func flannelAddress() throws -> String {
      let path = #"{.metadata.annotations.flannel\.alpha\.coreos\.com/public-ip}"#
      return try lab.shell("master-1", "k3s kubectl get node master-1 -o jsonpath='\(path)'").output
    }

    private func holdsVirtualIP() throws -> Bool {
      try shell("ip -o address show to \(Self.address)").contains(Self.address)
    }

    private func waitForVirtualIP() throws {
      try #require(try pollBlocking { try holdsVirtualIP() }, "\(log)")
    }

    private var log: String {
      let command =
        "ip -o address; stat /run/flannel/subnet.env; journalctl -u keepalived -n 40; sh -x /etc/keepalived/k3s-api"
      return (try? lab.shell("master-1", command).all) ?? ""
    }

    @discardableResult
    private func shell(_ command: String) throws -> String {
      let result = try lab.shell("master-1", "set -e\n\(command)")
      try #require(result.status == 0, "\(command): \(result.all)\(log)")
      return result.output
    }
  }
}
