import TestSupport
import Testing

extension EndToEndTests {
  @Suite("sudo with pam_faillock", .long)
  struct FaillockTests {
    @Test("a wrong sudo password causes one failed attempt per run, even if Ansible runs a play")
    func wrongPassword() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 2)
      try lab.install(workingCopy.hosts)
      let nodes = ["worker-1", "worker-2"]
      for node in nodes { try lab.applyProfile("hardened", to: node, password: "right") }
      try workingCopy.write(
        "ansible_become_password: wrong\n", to: "inventory/group_vars/worker.yaml")
      try workingCopy.write(
        """
        - { hosts: worker, become: true, tasks: [{ file: { path: /srv/a, state: directory } }] }
        - { hosts: worker, become: true, tasks: [{ lineinfile: { path: /etc/motd, line: a } }] }

        """, to: "playbooks/sudo.yaml")
      let applied = try workingCopy.helix("apply", "--auto-approve", "playbooks/sudo.yaml")
      #expect(applied.all.contains("sudo refused the password of ops"), "\(applied.all)")
      #expect(applied.all.contains("the sudo password was not sent"), "\(applied.all)")
      let counts = try nodes.map {
        try lab.shell($0, "faillock --user ops | grep -c ' V$'").output
      }
      #expect(counts.sorted() == ["0\n", "1\n"])
    }
  }
}
