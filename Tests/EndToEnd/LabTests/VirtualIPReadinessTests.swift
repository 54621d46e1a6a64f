import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("API readiness check of the virtual IP", .long)
  struct VirtualIPReadinessTests {
    private static let address = ExampleOptions.virtualIP
    private static let servers = ["master-1", "master-2", "master-3"]
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.formCluster()
      for server in Self.servers { try runChecked(server, "apt-get install -y nftables") }
    }

    @Test("moves the virtual IP only to a ready server, and removes an unused virtual IP")
    func followsReadyServer() throws {
      try #require(try pollBlocking { try virtualIPHolders().count == 1 }, "\(keepalivedLogs())")
      try workingCopy.expectEmptyPlan()
      try expectMoveAfterEtcdLoss(isLeader: false)
      try expectMoveAfterEtcdLoss(isLeader: true)
      try expectNoMoveDuringElections()
      try expectVirtualIPHeldWithoutQuorum()
      try expectStatusProbesAPI()
      try expectRemovalWhenUnused()
    }

    private func expectMoveAfterEtcdLoss(isLeader: Bool) throws {
      let first = try virtualIPHolder()
      try makeLeader(try #require(Self.servers.first { ($0 == first) == isLeader }))
      try withEtcdTrafficBlocked([first]) {
        let start = ContinuousClock.now
        let hasMoved = try pollBlocking { try virtualIPHolders().contains { $0 != first } }
        let role = isLeader ? "the leader" : "a follower"
        print("the virtual IP moved \(ContinuousClock.now - start) after \(role) lost etcd")
        try #require(hasMoved, "\(keepalivedLogs())")
      }
      let second = try virtualIPHolder()
      #expect(second != first, "the virtual IP failed back: \(keepalivedLogs())")
    }

    private func expectNoMoveDuringElections() throws {
      let before = try virtualIPHolder()
      let leader = try #require(Self.servers.first { $0 != before })
      for server in [before, leader] { try makeLeader(server) }
      let process = "systemctl show -p MainPID k3s"
      let pid = try lab.shell(before, process).output
      try withEtcdTrafficBlocked([leader]) {
        let others = Self.servers.filter { $0 != leader }
        try #require(
          try pollBlocking {
            try others.contains(where: isEtcdLeader) && others.allSatisfy(isReady)
          })
      }
      // Allow the virtual IP to move if k3s exited. A long election can make its controllers lose their leases, which
      // terminates k3s.
      let hasExited = try lab.shell(before, process).output != pid
      #expect(try virtualIPHolders() == [before] || hasExited, "\(keepalivedLogs())")
    }

    private func expectVirtualIPHeldWithoutQuorum() throws {
      try withEtcdTrafficBlocked(Self.servers) {
        try #require(try pollBlocking { try !Self.servers.contains(where: isReady) })
        // Wait long enough for two failed checks, which would release the address.
        Thread.sleep(forTimeInterval: 12)
        #expect(try pollBlocking { try virtualIPHolders().count == 1 }, "\(keepalivedLogs())")
      }
    }

    /// Checks that status reports the virtual IP as unreachable when its holder has lost etcd.
    ///
    /// The test forces the keepalived check to pass, so the virtual IP stays on the broken server. A load balancer
    /// might behave the same way.
    private func expectStatusProbesAPI() throws {
      let server = try virtualIPHolder()
      let healthy = try workingCopy.helix("status")
      #expect(healthy.output.contains("\(Self.address) reachable"), "\(healthy.all)")
      try makeLeader(try #require(Self.servers.first { $0 != server }))
      try runChecked(server, "sed -i '1a exit 0' /etc/keepalived/k3s-api")
      try withEtcdTrafficBlocked([server]) {
        let status = try workingCopy.helix("status")
        #expect(status.output.contains("\(Self.address) unreachable"), "\(status.all)")
      }
      try workingCopy.apply()
      #expect(
        try virtualIPHolders() == [server],
        "updating the check moved the virtual IP: \(keepalivedLogs())")
    }

    private func expectRemovalWhenUnused() throws {
      try workingCopy.setEndpoint(.external(Self.address))
      let kept = try workingCopy.helix("plan", "--detailed-exitcode")
      #expect(kept.status == 0 && kept.all.contains("keepalived still provides"), "\(kept.all)")
      try workingCopy.setEndpoint(.loadBalancer)
      try workingCopy.set("tls-san: [\(Self.address)]", of: "server", in: workingCopy.clusterText())
      // The agent may have joined through the virtual IP, so switch it to the new endpoint first.
      try workingCopy.apply()
      try runChecked("worker-1", "systemctl restart k3s-agent")
      let balancer = "/var/lib/rancher/k3s/agent/etc/k3s-agent-load-balancer.json"
      try #require(
        try pollBlocking {
          try lab.shell("worker-1", "grep -F \(Self.address) \(balancer)").status != 0
        }
      )
      let removal = try workingCopy.helix("apply", "--auto-approve")
      #expect(try removal.status == 0 && virtualIPHolders().isEmpty, "\(removal.all)")
      for server in Self.servers {
        try runChecked(
          server, "! systemctl is-enabled keepalived && [ ! -e /etc/keepalived/k3s-api ]")
      }
      try workingCopy.expectEmptyPlan()
    }

    /// Runs `body` with etcd peer traffic blocked on `servers`, then waits until all servers are ready again.
    private func withEtcdTrafficBlocked(_ servers: [String], _ body: () throws -> Void) throws {
      do {
        // Always delete the firewall rules, because they would survive a reinstallation of the node.
        defer { for server in servers { _ = try? lab.shell(server, "nft delete table inet cut") } }
        for server in servers {
          try runChecked(
            server,
            "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; };"
              + " add rule inet cut in tcp dport 2380 drop; add rule inet cut in tcp sport 2380 drop'"
          )
        }
        try body()
      }
      try #require(try pollBlocking { try Self.servers.allSatisfy(isReady) })
      // Wait until a recovered server could claim the virtual IP. That takes two successful checks and three
      // advertisement intervals.
      Thread.sleep(forTimeInterval: 7)
    }

    private func makeLeader(_ server: String) throws {
      let script = """
        cd /var/lib/rancher/k3s/server/tls/etcd
        api() {
          curl -fsS --cacert server-ca.crt --cert client.crt --key client.key -d "$2" "https://127.0.0.1:2382/v3/$1"
        }
        id=$(api cluster/member/list '{}' | tr -d ' ' | tr '{' '\\n' |
          sed -n 's/^"ID":"\\([0-9]*\\)","name":"\(server)-.*/\\1/p')
        api maintenance/transfer-leadership "{\\"targetID\\":\\"$id\\"}"
        """
      try #require(
        try pollBlocking {
          for other in Self.servers where other != server { _ = try lab.shell(other, script) }
          return try isEtcdLeader(server)
        })
    }

    private func isEtcdLeader(_ server: String) throws -> Bool {
      try lab.shell(
        server, "curl -fsS http://127.0.0.1:2381/metrics | grep -q '^etcd_server_is_leader 1'"
      ).status == 0
    }

    private func isReady(_ server: String) throws -> Bool {
      try lab.shell(
        server,
        "cd /var/lib/rancher/k3s/server/tls && curl -fsk -m 2 --cert client-admin.crt"
          + " --key client-admin.key https://127.0.0.1:6443/readyz"
      ).status == 0
    }

    private func virtualIPHolders() throws -> [String] {
      try Self.servers.filter {
        try lab.shell($0, "ip -o address show to \(Self.address)").output.contains(Self.address)
      }
    }

    private func virtualIPHolder() throws -> String {
      let found = try virtualIPHolders()
      try #require(found.count == 1, "\(found): \(keepalivedLogs())")
      return found[0]
    }

    private func keepalivedLogs() -> String {
      Self.servers.map {
        (try? lab.shell($0, "journalctl -u keepalived | grep -v 'skipping run' | tail -n 25").all)
          ?? ""
      }.joined(separator: "\n")
    }

    private func runChecked(_ node: String, _ command: String) throws {
      let result = try lab.shell(node, command)
      try #require(result.status == 0, "\(command) on \(node): \(result.all)")
    }
  }
}
