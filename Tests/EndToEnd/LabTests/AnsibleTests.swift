import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("init on an existing cluster", .long)
  struct InitTests {
    @Test("init generates the configuration of a running cluster, and the next plan is empty")
    func existingCluster() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      let files = FileManager.default
      for path in [
        "inventory/cluster.yaml", "playbooks", "secrets", ".sops.yaml", ".age.key", ".gitignore",
      ] {
        try files.removeItem(at: workingCopy.folder.appending(path: path))
      }
      let initialized = try workingCopy.helix("init", "helix")
      try #require(initialized.status == 0, "\(initialized.all)")
      #expect(initialized.output.contains("Wrote playbooks/helix-helix.yaml"), "\(initialized.all)")
      #expect(initialized.output.hasSuffix("Next: helix-infra plan\n"), "\(initialized.all)")
      try expectInManual(initialized.output, as: "adoption")
      // The lab has no internet access, so k3s is downloaded from its mirror.
      try workingCopy.editClusterFile {
        $0.replace("\nk3s:\n", with: "\nk3s:\n  artifacts: { mirror: http://10.77.0.1:8000 }\n")
      }
      try workingCopy.expectEmptyPlan()
      let again = try workingCopy.helix("init")
      #expect(again.status != 0 && again.errors.contains("already exists"), "\(again.all)")
    }
  }

  @Suite("delegated Ansible plays on servers", .long)
  struct AnsibleTests {
    @Test("reboots servers one at a time and loses no acknowledged write")
    func rebootsServersSerially() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      try workingCopy.write(
        """
        - name: reboot
          hosts: all
          become: true
          gather_facts: false
          order: shuffle
          # Whatever it says of itself.
          tasks: [{ reboot: { reboot_timeout: 120 }, changed_when: false }]
        """, to: "playbooks/reboot.yaml")
      _ = try lab.shell("master-3", "systemctl stop k3s")
      let refused = try workingCopy.helix("plan", "--limit", "master-1", "playbooks/reboot.yaml")
      #expect(refused.status == 4, "etcd would lose its quorum: \(refused.all)")
      _ = try lab.shell("master-3", "systemctl start k3s")
      let writer = try APIWriter(workingCopy)
      let planned = try workingCopy.helix("plan", "playbooks/reboot.yaml")
      #expect(planned.output.contains("one at a time"), "\(planned.all)")
      try expectReboots(of: workingCopy.hosts, by: "playbooks/reboot.yaml", in: workingCopy)
      // An asynchronous reboot must also finish before the next server reboots.
      try workingCopy.write(
        """
        - hosts: master
          become: true
          gather_facts: false
          tasks:
            - { shell: "sleep 3; init 6", async: 60, poll: 0, when: inventory_hostname != "master-2" }
            - shell: setsid sh -c 'sleep 5; systemctl reboot' >/dev/null 2>&1 &
              when: inventory_hostname == "master-2"
        """, to: "playbooks/later.yaml")
      try expectReboots(
        of: ["master-1", "master-2", "master-3"], by: "playbooks/later.yaml", in: workingCopy)
      try workingCopy.expectAllNodesReady()
      try writer.expectNoLostWrites()
    }

    /// Applies a playbook, and expects every host to have finished a reboot when the run exits.
    private func expectReboots(of hosts: [String], by playbook: String, in workingCopy: WorkingCopy)
      throws
    {
      let boot = { try workingCopy.lab.shell($0, "cat /proc/sys/kernel/random/boot_id").output }
      let before = try hosts.map(boot)
      let applied = try workingCopy.apply(playbook)
      for (host, old) in zip(hosts, before) {
        #expect(
          try ![old, ""].contains(boot(host)), "\(host) did not finish a reboot: \(applied.all)")
      }
    }
  }
}
