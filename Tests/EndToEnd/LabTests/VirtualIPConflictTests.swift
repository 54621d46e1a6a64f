import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("virtual IP beside another VRRP router", .long)
  struct VirtualIPConflictTests {
    private static let address = "10.77.0.100"
    private static let routerAddress = "10.77.0.102"
    private static let config = "/etc/keepalived/keepalived.conf"
    private static let warning = "will be unreachable for a few seconds"
    private let lab: Lab

    init() throws { lab = try Lab.acquire() }

    @Test("a single server holds its address although a router has the same ID")
    func sameRouterID() throws {
      let workingCopy = try WorkingCopy(lab, ExampleOptions(endpoint: .virtualIP(Self.address)))
      try workingCopy.writeInventory(servers: 1, agents: 0)
      try lab.install(["master-1", "worker-1"])
      try workingCopy.apply()

      // The usual update: the server holds the address, and the switch releases it.
      try switchToMulticast()
      try wait(on: "master-1", for: "ip -o address show to \(Self.address) | grep .")
      try expectSwitchToUnicast(workingCopy)

      // With multicast, the server yields to the router.
      try startRouter()
      try waitForRouter()
      try switchToMulticast()
      try wait(on: "master-1", for: "journalctl -u keepalived | grep 'not present in advert'")
      try expectSwitchToUnicast(workingCopy)
      try waitForRouter()
    }

    /// Restores the configuration of version 0.1, which has no peer.
    private func switchToMulticast() throws {
      let edited = try lab.shell(
        "master-1", "sed -i '/^ *\(Self.address)$/d' \(Self.config) && systemctl restart keepalived"
      )
      try #require(edited.status == 0, "\(edited.all)")
    }

    /// Expects an apply to warn, to end with the address on the server, and to leave k3s running.
    private func expectSwitchToUnicast(_ workingCopy: WorkingCopy) throws {
      let process = "systemctl show -p MainPID k3s"
      let before = try lab.shell("master-1", process).output
      let applied = try workingCopy.helix("apply", "--auto-approve")
      #expect(applied.status == 0 && applied.all.contains(Self.warning), "\(applied.all)")
      #expect(try lab.shell("master-1", "ip -o address").output.contains(Self.address))
      #expect(try lab.shell("master-1", process).output == before)
      try workingCopy.expectEmptyPlan()
    }

    /// Starts a multicast router with the server's ID and a higher priority, on a host outside the cluster.
    private func startRouter() throws {
      let idSetting = try lab.shell("master-1", "grep virtual_router_id \(Self.config)").output
      let started = try lab.shell(
        "worker-1",
        """
        set -e
        apt-get -qy install keepalived
        cat >\(Self.config) <<END
        vrrp_instance gateway {
          interface eth0
          priority 250
          \(idSetting)
          virtual_ipaddress {
            \(Self.routerAddress)
          }
        }
        END
        systemctl restart keepalived
        """)
      try #require(started.status == 0, "\(started.all)")
    }

    private func waitForRouter() throws {
      try wait(on: "worker-1", for: "ip -o address show to \(Self.routerAddress) | grep .")
    }

    private func wait(on node: String, for command: String) throws {
      let succeeded = try pollBlocking { try lab.shell(node, command).status == 0 }
      let log = try lab.shell(node, "journalctl -u keepalived -n 40").all
      try #require(succeeded, "\(command): \(log)")
    }
  }
}
