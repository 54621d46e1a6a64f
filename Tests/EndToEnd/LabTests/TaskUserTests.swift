import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("tasks without become, and logins without sudo", .long)
  struct TaskUserTests {
    @Test("creates files with the same owner as Ansible, and gathers facts without sudo")
    func fileOwners() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try lab.install(workingCopy.hosts)
      let created = try lab.shell(
        "master-1",
        "useradd -m app && cp -r /home/ops/.ssh /home/app/ && chown -R app: /home/app/.ssh")
      try #require(created.status == 0, "\(created.all)")
      func apply(_ path: String, _ variables: String...) throws -> ProcessResult {
        try workingCopy.write(
          "- { hosts: master-1, tasks: [{ copy: { dest: \(path), content: x } }] }\n",
          to: "playbooks/user.yaml")
        return try workingCopy.helix(
          "apply", "--auto-approve", "playbooks/user.yaml", "-e", variables.joined(separator: " "))
      }
      for result in [
        try apply("/home/ops/a", "ansible_become=false"),
        try apply("/home/app/b", "ansible_become=true", "ansible_become_user=app"),
        try apply("/home/app/c", "ansible_become=false", "ansible_user=app"),
      ] { #expect(result.status == 0, "\(result.all)") }
      let system = try apply("/etc/d", "ansible_become=false")
      #expect(system.status == 4 && system.all.contains("become: true is missing"), "\(system.all)")
      let owners = try lab.shell("master-1", "stat -c %U /home/ops/a /home/app/[bc] /etc/d")
      #expect(owners.output == "ops\napp\napp\n")

      try workingCopy.write("ansible_user: app\n", to: "inventory/host_vars/master-1.yaml")
      let facts = try workingCopy.helix("facts", "master-1")
      #expect(facts.status == 0 && facts.output.contains("needs root"), "\(facts.all)")
    }
  }
}
