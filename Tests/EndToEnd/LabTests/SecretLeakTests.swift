import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("secret leaks", .long)
  struct SecretLeakTests {
    /// The cluster token, with a canary prefix that no other test uses.
    ///
    /// The process watch also sees other labs, where the units of other installers export `Lab.token`.
    private static let token = "canary5e-k3s-token"

    /// The strings that indicate a leak: the Linode token and the canary prefix.
    ///
    /// The prefix is included as plain text and in all three base64 alignments.
    private static let searchStrings: [String] = {
      let canary = Array("canary5e".utf8)
      return ["canary5e", FakeLinode.token]
        + (0..<3).map { before in
          let text = Data([UInt8](repeating: 0, count: before) + canary).base64EncodedString()
          let end = (before + canary.count) * 8 / 6
          return String(text.prefix(end).dropFirst((before * 8 + 5) / 6))
        }
    }()

    /// Writes the canary secrets and a playbook that copies Vault and SOPS values to worker-1.
    ///
    /// The playbook has one delegated play and one native play. The vault also holds the sudo password of worker-1.
    private func writeCanaries(_ workingCopy: WorkingCopy) throws {
      try workingCopy.writeSecret("k3s-token", Self.token)
      try workingCopy.writeSecret("agent-token", "canary5e-agents")
      try workingCopy.writeSecret("s3-key", "canary5e-s3")
      try workingCopy.writeSecret("registry", "canary5e-registry")
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "  artifacts:\n",
          with: """
              registries:
                configs: { registry.example.org: { auth: { username: me, password: { secret: registry } } } }
              artifacts:

            """)
      }
      try workingCopy.write("[defaults]\nvault_password_file = .vault-key\n", to: "ansible.cfg")
      try workingCopy.write("knock knock\n", to: ".vault-key")
      try workingCopy.write(
        "vault_password: canary5e-vault\nvault_become: canary5e-sudo\n",
        to: "inventory/group_vars/worker/vault.yaml")
      try workingCopy.writeEncrypted(
        "sops_password: canary5e-sops\n", to: "inventory/group_vars/worker/own.sops.yaml")
      let encrypted = try workingCopy.runInLab(
        "ansible-vault", ["encrypt", "inventory/group_vars/worker/vault.yaml"])
      try #require(encrypted.status == 0, "\(encrypted.all)")
      try workingCopy.write(
        """
        - hosts: worker
          become: true
          gather_facts: false
          tasks:
            - command: "true"
              changed_when: false
            - copy:
                content: "{{ vault_password }} {{ ('me:' ~ vault_password) | b64encode }}"
                dest: /root/vault
        - hosts: worker
          become: true
          tasks:
            - copy: { content: "{{ ('me:' ~ sops_password) | b64encode }}", dest: /root/sops }
            - copy: { content: "{{ vault_password }}", dest: /root/native }
        """, to: "playbooks/canary.yaml")
    }

    @Test(
      "does not leak any type of secret as plain text or base64"
    )
    func noSecretLeaks() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab, ExampleOptions(linode: true))
      try workingCopy.copySnapshotsToS3()
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try lab.install(workingCopy.hosts)
      try writeCanaries(workingCopy)
      let linode = try LabLinode(lab)
      try workingCopy.writeSecret("linode-token", FakeLinode.token)
      let sudoers = "/etc/sudoers.d/zz-asks"
      let configured = try lab.shell(
        "worker-1",
        "echo ops:canary5e-sudo | chpasswd && echo 'ops ALL=(ALL) PASSWD: ALL' > \(sudoers)")
      try #require(configured.status == 0, "\(configured.all)")
      defer { _ = try? lab.shell("worker-1", "rm -f \(sudoers)") }
      func runWithTypedPassword(_ arguments: String...) throws -> ProcessResult {
        try workingCopy.runInLab(
          "python3",
          ExpectScript.arguments(
            typing: "canary5e-sudo\n", at: "password: ",
            into: [helixInfra] + arguments + [
              "-K", "playbooks/site.yaml", "playbooks/canary.yaml",
            ]))
      }

      /// Runs apply with the sudo password stored in the vault, using Ansible's recommended variable layout.
      func applyWithVaultPassword() throws -> ProcessResult {
        try workingCopy.write(
          "ansible_become_password: \"{{ vault_become }}\"\n",
          to: "inventory/group_vars/worker/main.yaml")
        return try workingCopy.helix(
          "apply", "--auto-approve", "playbooks/site.yaml", "playbooks/canary.yaml")
      }

      let watch = ProcessWatch(for: Self.searchStrings)
      let results = [
        try runWithTypedPassword("plan", "-v", "--out", "next.plan"),
        try runWithTypedPassword("plan", "--json"),
        try applyWithVaultPassword(),
        try workingCopy.start("/usr/bin/env", linode.poolCommand(["list"])).finish(),
      ]
      watch.end()
      for result in results[..<2] { #expect(result.output.hasSuffix(" 0\n"), "\(result.all)") }
      #expect(results[2].status == 0, "\(results[2].all)")
      #expect(results[3].status == 0, "\(results[3].all)")
      // The only allowed match is the test's own script, which receives the sudo password as an argument.
      #expect(watch.scanCount > 3)
      #expect(!watch.matches.isEmpty, "the process watch missed the typed password")
      #expect(watch.matches.allSatisfy { $0.contains("pty.fork") }, "\(watch.matches)")
      for needle in Self.searchStrings {
        for result in results { #expect(!result.all.contains(needle), "\(result.all)") }
        let grep = try run(
          "/bin/grep",
          ["-rlF", needle, "--exclude-dir=secrets", "--exclude-dir=.lab", "."],
          in: workingCopy.folder)
        #expect(grep.output.isEmpty, "\(grep.output)")
        for node in ["master-1", "master-3", "worker-1"] {
          let journal = try lab.shell(node, "journalctl --no-pager -o cat | grep -cF \(needle)")
          #expect(journal.output == "0\n", "\(node): \(journal.all)")
        }
      }
      // The test is only meaningful if the secrets reached the hosts.
      for node in workingCopy.hosts {
        let secret = node.hasPrefix("master") ? Self.token : "canary5e-agents"
        let token = try lab.shell(node, "grep -lF \(secret) /etc/rancher/k3s/* | wc -l")
        #expect(token.output == "1\n", "\(node): \(token.all)")
      }
      let written = try lab.shell(
        "worker-1", "grep -c canary5e-vault /root/vault /root/native; base64 -d /root/sops")
      #expect(
        written.output == "/root/vault:1\n/root/native:1\nme:canary5e-sops", "\(written.all)")
    }
  }
}
