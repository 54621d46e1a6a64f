import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixAnsible
@testable import ResourceTestSupport

extension AnsibleCheckTests {
  private static let play = "- hosts: a1\n  gather_facts: false\n  tasks:\n"

  /// Runs tasks without check mode, and returns everything that the step prints.
  private func apply(_ tasks: String) throws -> String {
    let start = try command(for: Self.play + tasks).start(without: [], isLast: true)
    let script = try #require(start.script)
    return try runScript("set -eu; export HELIX_PID=$$\n\(script)").all
  }

  private func writeVaulted(_ files: [String: String]) throws {
    for (path, text) in files { try folder.write(text, to: path) }
    let result = try runScript("ansible-vault encrypt \(files.keys.joined(separator: " "))")
    try #require(result.status == 0, "\(result.all)")
  }

  @Test("masks vault files that a search of the project misses, and skips a named pipe", .long)
  func vaultElsewhere() throws {
    try writeVaulted([
      ".shared/vars/all.yaml": "linked: canary-1\n", ".shared/key": "canary-2\n",
      "files/app.yaml": "# canary-3\ncanary-4: 1\n",
    ])
    try #require(symlink(".shared/vars", folder.file("group_vars")) == 0)
    try #require(mkfifo(folder.file("pipe"), 0o600) == 0)
    let diffs = try check(
      Self.play + """
          - copy: { content: "{{ linked }} {{ lookup('file', '.shared/key') }}", dest: ./new }
          - copy: { content: "{{ lookup('file', '.shared/key') | upper }}", dest: ./new }
          - copy: { src: app.yaml, dest: "./{{ linked | upper }}" }
          - copy: { src: app.yaml, dest: ./new }
        """
    ).tasks.map(\.diff)
    #expect(diffs.count == 4 && !diffs.joined().lowercased().contains("canary"), "\(diffs)")
    #expect(diffs.joined().contains("+‹secret linked› ‹secret decrypted value›"), "\(diffs)")
  }

  @Test("masks the values that the plugins of community.sops decrypt", .long)
  func communitySOPS() throws {
    let key = try run(helixInfra, ["secrets", "keygen", "-o", folder.file("age-key")])
    let encrypted = try runScript(
      """
      for n in 1 2 3; do
        echo "value: canary-$n" >$n.yaml
        sops encrypt -i --age \(key.output.trimmingWhitespace) $n.yaml || exit
      done
      """)
    try #require(encrypted.status == 0, "\(encrypted.all)")
    let output = try apply(
      """
        - community.sops.load_vars: { file: 1.yaml, name: loaded }
        - fail: { msg: "{{ lookup('community.sops.sops', '2.yaml') | upper }}" }
          ignore_errors: true
        - fail:
            msg: >-
              got {{ loaded.value }} {{ lookup('community.sops.sops', '2.yaml') }}
              {{ lookup('file', '3.yaml') | community.sops.decrypt }}
      """)
    #expect(
      !output.lowercased().contains("canary") && output.contains("got ‹secret value›"), "\(output)")
  }

  @Test("hides derived and short secrets in the errors, names and rescue blocks of a run", .long)
  func derivedValuesInRun() throws {
    try writeVaulted(["group_vars/all.yaml": "password: canary\npin: Q~Z\nmsg: x\n"])
    try folder.write("- { name: 'for {{ item }}', fail: { msg: '{{ item }}' } }", to: "inner.yaml")
    let output = try apply(
      """
        - ignore_errors: true
          block:
            - { name: "use {{ pin }}", fail: { msg: "{{ pin }}" } }
            - { name: "on {{ inventory_hostname }}", fail: { msg: "plain {{ password }}" } }
            - set_fact: { fact: "{{ password | upper }}" }
            - fail: { msg: "{{ fact }}" }
            - { shell: "echo $A >&2; exit 3", environment: { A: "{{ pin }}" } }
            - { raw: "echo {{ password }} | tr a-z A-Z", register: printed }
            - fail: { msg: "{{ printed.stdout }}" }
            - { debug: , when: "password | upper | to_datetime > 0" }
            - { include_tasks: inner.yaml, loop: ["{{ password | upper }}"] }
            - template: { src: absent.j2, dest: ./new }
        - block: [fail: { msg: "{{ password | upper }}" }]
          rescue:
            - { name: "{{ ansible_failed_result.msg }}", debug: }
            - { fail: { msg: "{{ ansible_failed_result.msg }}" }, ignore_errors: true }
        - include_tasks: "{{ password | upper }}.yaml"
      """)
    #expect(!output.lowercased().contains("canary") && !output.contains("Q~Z"), "\(output)")
    for text in [
      "use {{ pin }}: failed: error hidden", "on a1: failed: plain ‹secret password›",
      "exit code 3: error hidden", "absent.j2", "include_tasks: failed",
    ] {
      #expect(output.contains(text), "\(output)")
    }
  }

  @Test("reports the exit code and the error of a failed command, also in a loop", .long)
  func failedCommand() throws {
    let output = try apply(
      """
        - { shell: "echo out; echo no space >&2; exit 3", ignore_errors: true }
        - { raw: "echo item {{ item }}; exit {{ item }}", loop: [0, 4] }
      """)
    #expect(
      output.contains("exit code 3: no space") && output.contains("exit code 4: item 4"),
      "\(output)")
  }

  @Test("hides old lines that are private or look like a credential")
  func undeclaredSecrets() throws {
    try folder.write("password = canary\nport = 1\n", to: "settings")
    try folder.write("canary\n", to: "key")
    let diffs = try check(
      Self.play + """
          - lineinfile: { path: ./settings, regexp: ^port, line: port = 2 }
          - copy: { content: new, dest: ./key, mode: "0600" }
        """
    ).tasks.map(\.diff).joined()
    #expect(
      !diffs.contains("canary") && diffs.contains("+port = 2") && diffs.contains("+new"), "\(diffs)"
    )
  }

  @Test(
    "explains how to provide a missing vault password", .long,
    arguments: [
      "vars_files: [vault.yaml]", "tasks: [include_vars: vault.yaml]",
      "tasks: [import_tasks: vault.yaml]", "tasks: [copy: { src: vault.yaml, dest: ./new }]",
      "tasks: [copy: { content: '{{ inline }}', dest: ./new }]",
    ])
  func missingVaultPassword(use: String) throws {
    try writeVaulted(["vault.yaml": "a: b\n"])
    let inline = folder.text(of: "vault.yaml").replacing("\n", with: "\n  ")
    try folder.write("inline: !vault |\n  \(inline)", to: "group_vars/all.yaml")
    try FileManager.default.removeItem(atPath: folder.file("vault-key"))
    let error = try #require(throws: Diagnostic.self) {
      try check("- hosts: a1\n  gather_facts: false\n  \(use)\n")
    }
    #expect(error.remedy?.text.contains("--vault-password-file") == true, "\(error)")
  }
}
