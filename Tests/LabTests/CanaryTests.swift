import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("secrets are not exposed", .long)
  struct CanaryTests {
    /// What all canaries begin with, as it is and inside of anything that is base64.
    private static let needles: [String] = {
      let canary = Array("canary0f".utf8)
      return ["canary0f", FakeLinode.token]
        + (0..<3).map { before in
          let text = Data([UInt8](repeating: 0, count: before) + canary).base64EncodedString()
          let end = (before + canary.count) * 8 / 6
          return String(text.prefix(end).dropFirst((before * 8 + 5) / 6))
        }
    }()

    /// A play of Ansible and one of ours that write secrets of vault and SOPS to worker-1, whose sudo wants
    /// a password.
    private func write(_ workingCopy: WorkingCopy) throws {
      try workingCopy.writeSecret("s3-key", "canary0f-s3")
      try workingCopy.writeSecret("registry", "canary0f-registry")
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: "  artifacts:\n",
          with: """
              registries:
                configs: { registry.example.org: { auth: { username: me, password: { secret: registry } } } }
              artifacts:

            """)
        text += "\nsecrets: { identity: .age.key }\n"
      }
      try workingCopy.write("[defaults]\nvault_password_file = .vault-key\n", to: "ansible.cfg")
      try workingCopy.write("knock knock\n", to: ".vault-key")
      try workingCopy.write(
        "vault_password: canary0f-vault\nvault_become: canary0f-sudo\n",
        to: "inventory/group_vars/worker/vault.yaml")
      try workingCopy.write(
        "sops_password: canary0f-sops\n", to: "inventory/group_vars/worker/own.sops.yaml")
      let made = try workingCopy.reach(
        "/bin/sh",
        [
          "-ec",
          """
          recipient=$("$0" secrets keygen -o .age.key)
          printf 'creation_rules: [{ age: %s }]\\n' "$recipient" >.sops.yaml
          "$0" secrets encrypt -i inventory/group_vars/worker/own.sops.yaml
          ansible-vault encrypt inventory/group_vars/worker/vault.yaml
          """, helixInfra,
        ])
      try #require(made.status == 0, "\(made.all)")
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
      "the token and secrets of vault, SOPS, registries, S3, sudo and Linode are nowhere else, in no encoding"
    )
    func everyKind() throws {
      let lab = try Lab.take()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.copySnapshotsToS3()
      try workingCopy.inventory(servers: 3, agents: 1)
      try lab.install(workingCopy.hosts)
      try write(workingCopy)
      let linode = try LabLinode(lab)
      try workingCopy.writeSecret("linode-token", FakeLinode.token)
      let sudoers = "/etc/sudoers.d/zz-asks"
      let asks = try lab.inside(
        "worker-1",
        "echo ops:canary0f-sudo | chpasswd && echo 'ops ALL=(ALL) PASSWD: ALL' > \(sudoers)")
      try #require(asks.status == 0, "\(asks.all)")
      defer { _ = try? lab.inside("worker-1", "rm -f \(sudoers)") }
      func typing(_ arguments: String...) throws -> ProcessResult {
        try workingCopy.reach(
          "python3",
          ExpectScript.arguments(
            typing: "canary0f-sudo\n", at: "password: ",
            into: [helixInfra] + arguments + [
              "-K", "playbooks/site.yaml", "playbooks/canary.yaml",
            ]))
      }

      /// By the layout that Ansible recommends, nobody has to type it.
      func applied() throws -> ProcessResult {
        try workingCopy.write(
          "ansible_become_password: \"{{ vault_become }}\"\n",
          to: "inventory/group_vars/worker/main.yaml")
        return try workingCopy.helix(
          "apply", "--auto-approve", "playbooks/site.yaml", "playbooks/canary.yaml")
      }

      let watch = ProcessWatch(for: Self.needles)
      let said = [
        try typing("plan", "-v", "--out", "next.plan"), try typing("plan", "--json"),
        try applied(),
        try workingCopy.begin("/usr/bin/env", linode.environment(["list"])).finish(),
      ]
      watch.end()
      for one in said[..<2] { #expect(one.output.hasSuffix(" 0\n"), "\(one.all)") }
      #expect(said[2].status == 0, "\(said[2].all)")
      #expect(said[3].status == 0, "\(said[3].all)")
      // Who types the password here has it in its arguments.
      #expect(watch.looks > 3)
      #expect(!watch.seen.isEmpty, "the watch must see it, or it proves nothing")
      #expect(watch.seen.allSatisfy { $0.contains("pty.fork") }, "\(watch.seen)")
      for needle in Self.needles {
        for one in said { #expect(!one.all.contains(needle), "\(one.all)") }
        let grep = try run(
          "/bin/grep",
          ["-rlF", needle, "--exclude-dir=secrets", "--exclude-dir=.lab", "."],
          in: workingCopy.folder)
        #expect(grep.output.isEmpty, "\(grep.output)")
        for node in ["master-1", "master-3", "worker-1"] {
          let journal = try lab.inside(node, "journalctl --no-pager -o cat | grep -cF \(needle)")
          #expect(journal.output == "0\n", "\(node): \(journal.all)")
        }
      }
      // The canaries must have got there, or this test proves nothing.
      for node in workingCopy.hosts {
        let token = try lab.inside(node, "grep -lF \(Lab.token) /etc/rancher/k3s/* | wc -l")
        #expect(token.output == "1\n", "\(node): \(token.all)")
      }
      let written = try lab.inside(
        "worker-1", "grep -c canary0f-vault /root/vault /root/native; base64 -d /root/sops")
      #expect(
        written.output == "/root/vault:1\n/root/native:1\nme:canary0f-sops", "\(written.all)")
    }
  }
}
