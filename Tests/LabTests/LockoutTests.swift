import Foundation
import TestSupport
import Testing

/// Changes after which nobody can log in any more.
extension OnRealMachines {
  @Suite("hosts that lock us out come back", .long)
  struct LockoutTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 1, agents: 2)
      try lab.install(workingCopy.hosts)
    }

    private static let playbook = "playbooks/connections.yaml"

    private func play(_ path: String, _ content: String, _ service: String) throws {
      let text = content.replacingOccurrences(of: "\n", with: "\\n")
      try workingCopy.write(
        """
        - hosts: worker
          tasks:
            - copy: { dest: \(path), content: "\(text)\\n" }
            - service: { name: \(service), state: restarted }

        """, to: Self.playbook)
    }

    @Test("a wrong sshd_config and a wrong network file reach one host, which takes them back")
    func lockedOut() throws {
      // What ifupdown does with its file, as far as it matters here.
      let networking = """
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        ExecStart=/bin/sh -c 'ip address flush dev eth0; ip address add "$(cat /etc/network/lab)" dev eth0'
        """
      for number in 1...2 {
        let made = try lab.inside(
          "worker-\(number)",
          """
          mkdir -p /etc/network
          echo 10.77.0.2\(number)/24 >/etc/network/lab
          cat >/etc/systemd/system/networking.service <<'END'
          \(networking)
          END
          systemctl daemon-reload && systemctl start networking
          """)
        try #require(made.status == 0, "\(made.all)")
      }
      for (path, content, service) in [
        ("/etc/ssh/sshd_config.d/lab.conf", "ListenAddress 127.0.0.1", "ssh"),
        ("/etc/network/lab", "192.0.2.7/24", "networking"),
      ] {
        try play(path, content, service)
        let applied = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
        #expect(applied.status == 3, "\(applied.all)")
        #expect(applied.all.contains("the change blocked SSH access to worker-1"), "\(applied.all)")
        let answer = try workingCopy.helix(
          "exec", "worker-1", "--", "cat \(path) 2>/dev/null || echo none")
        #expect(answer.status == 0 && !answer.output.contains(content.suffix(9)), "\(answer.all)")
        // The other host waited for it, and does not have the file either.
        let other = try lab.inside("worker-2", "cat \(path)")
        #expect(!other.output.contains(content), "\(other.all)")
      }
      try play("/etc/ssh/sshd_config.d/lab.conf", "MaxStartups 50", "ssh")
      try workingCopy.apply(Self.playbook)
      let left = try lab.inside(
        "worker-1", "ls -d /var/lib/helix-infra/way-back* /etc/systemd/system/helix-way-back*")
      #expect(left.output.isEmpty, "\(left.all)")
      let again = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(again.status == 0, "\(again.all)")
    }

    @Test(
      "a hosts.deny that denies everyone reaches one host, which rolls it back")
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

    @Test("a host that reboots before anybody could log in takes the change back all the same")
    func reboots() throws {
      try play("/etc/ssh/sshd_config.d/lab.conf", "ListenAddress 127.0.0.1", "ssh")
      try workingCopy.apply(Self.playbook, killedAt: "worker-1/service:ssh#set") {
        try lab.inside("worker-1", "ss -ltn | grep -q 127.0.0.1:22").status == 0
      }
      try lab.lab("kill", "worker-1")
      try lab.lab("start", "worker-1")
      let isBack = try waited {
        try workingCopy.helix("exec", "worker-1", "--", "true").status == 0
      }
      #expect(isBack)
    }
  }
}
