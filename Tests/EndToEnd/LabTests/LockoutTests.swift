import Foundation
import TestSupport
import Testing

/// Changes that block SSH access to a host.
extension EndToEndTests {
  @Suite("rollback after an SSH lockout", .long)
  struct LockoutTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 2)
      try lab.install(workingCopy.hosts)
    }

    private static let playbook = "playbooks/connections.yaml"

    private func writePlaybook(_ path: String, _ content: String, _ service: String) throws {
      let text = content.replacingOccurrences(of: "\n", with: "\\n")
      try workingCopy.write(
        """
        - hosts: worker
          tasks:
            - copy: { dest: \(path), content: "\(text)\\n" }
            - service: { name: \(service), state: restarted }

        """, to: Self.playbook)
    }

    @Test("rolls back an SSH lockout on the first host and leaves the second host unchanged")
    func rollsBackFirstHost() throws {
      // A minimal substitute for ifupdown that sets the address from a file.
      let networking = """
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        ExecStart=/bin/sh -c 'ip address flush dev eth0; ip address add "$(cat /etc/network/lab)" dev eth0'
        """
      for number in 1...2 {
        let installed = try lab.shell(
          "worker-\(number)",
          """
          mkdir -p /etc/network
          echo 10.77.0.2\(number)/24 >/etc/network/lab
          cat >/etc/systemd/system/networking.service <<'END'
          \(networking)
          END
          systemctl daemon-reload && systemctl start networking
          """)
        try #require(installed.status == 0, "\(installed.all)")
      }
      for (path, content, service) in [
        ("/etc/ssh/sshd_config.d/lab.conf", "ListenAddress 127.0.0.1", "ssh"),
        ("/etc/network/lab", "192.0.2.7/24", "networking"),
      ] {
        try writePlaybook(path, content, service)
        let applied = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
        #expect(applied.status == 3, "\(applied.all)")
        #expect(applied.all.contains("the change blocked SSH access to worker-1"), "\(applied.all)")
        let result = try workingCopy.helix(
          "exec", "worker-1", "--", "cat \(path) 2>/dev/null || echo none")
        #expect(result.status == 0 && !result.output.contains(content.suffix(9)), "\(result.all)")
        // The rollout stopped at worker-1, so worker-2 does not have the change either.
        let other = try lab.shell("worker-2", "cat \(path)")
        #expect(!other.output.contains(content), "\(other.all)")
      }
      try writePlaybook("/etc/ssh/sshd_config.d/lab.conf", "MaxStartups 50", "ssh")
      try workingCopy.apply(Self.playbook)
      let remaining = try lab.shell(
        "worker-1", "ls -d /var/lib/helix-infra/way-back* /etc/systemd/system/helix-way-back*")
      #expect(remaining.output.isEmpty, "\(remaining.all)")
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
    }

    @Test(
      "rolls back a hosts.deny that blocks all clients")
    func hostsDeny() throws {
      try workingCopy.write(
        """
        - hosts: worker
          tasks:
            - copy: { dest: /etc/hosts.deny, content: "ALL: ALL\\n" }

        """, to: Self.playbook)
      let applied = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
      #expect(applied.all.contains("the change blocked SSH access to worker-1"), "\(applied.all)")
      let denied = try workingCopy.helix("exec", "worker", "--", "! grep -s ^ALL /etc/hosts.deny")
      #expect(denied.status == 0, "\(denied.all)")
    }

    @Test("rolls back a lockout even if the host reboots before SSH access is verified")
    func rollsBackAfterReboot() throws {
      try writePlaybook("/etc/ssh/sshd_config.d/lab.conf", "ListenAddress 127.0.0.1", "ssh")
      try workingCopy.apply(Self.playbook, killedAt: "worker-1/service:ssh#set") {
        try lab.shell("worker-1", "ss -ltn | grep -q 127.0.0.1:22").status == 0
      }
      try lab.control("kill", "worker-1")
      try lab.control("start", "worker-1")
      let isReachable = try pollBlocking {
        try workingCopy.helix("exec", "worker-1", "--", "true").status == 0
      }
      #expect(isReachable)
    }
  }
}
