import Foundation
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixAnsible

private let oracleDirectory = ProcessInfo.processInfo.environment["HELIX_ORACLES"]

/// Runs the real ansible-playbook in check mode, with a local connection for every host.
@Suite(
  "Ansible check mode", .enabled(if: oracleDirectory != nil, "ansible is not in $HELIX_ORACLES/bin")
)
struct AnsibleCheckTests {
  let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    try folder.write("knock knock\n", to: "vault-key")
    try folder.write(
      """
      all:
        vars: { ansible_connection: local, ansible_python_interpreter: /usr/bin/python3 }
        children: { master: { hosts: { s1: {}, s2: {}, s3: {} } }, worker: { hosts: { a1: {} } } }

      """, to: "hosts.yaml")
  }

  func command(for playbook: String, plays: Int = 1, servers: [HostName] = []) throws
    -> AnsibleCommand
  {
    try folder.write(playbook, to: "site.yaml")
    let here = SourceLocation(file: "site.yaml", line: 1, column: 1)
    return AnsibleCommand(
      plays: (0..<plays).compactMap { number in
        let call = PlayCall(
          name: "play", hosts: [], items: [], location: here,
          source: PlaySource(playbook: 0, number: number))
        guard
          case .ansible(let play)? = call.delegated(because: Diagnostic("not native"))?.items.first
        else { return nil }
        return play
      },
      options: AnsibleOptions(
        inventory: ["hosts.yaml"], playbooks: ["site.yaml"], limit: nil, tags: [], skipTags: [],
        extraVariables: [], builtInRoles: [.k3s]), servers: servers)
  }

  /// Runs a script in the project, with the vault password unless the test has deleted it.
  func runScript(_ script: String, withoutSudo: String = "") throws -> ProcessResult {
    var environment = [
      "PATH": "\(oracleDirectory ?? "")/bin:/usr/bin:/bin", "HOME": folder.path,
      "HELIX_WITHOUT_SUDO": withoutSudo, "SOPS_AGE_KEY_FILE": folder.file("age-key"),
    ]
    if FileManager.default.fileExists(atPath: folder.file("vault-key")) {
      environment["ANSIBLE_VAULT_PASSWORD_FILE"] = folder.file("vault-key")
    }
    return try run(
      "/bin/sh", ["-c", script], in: URL(filePath: folder.path), environment: environment)
  }

  func check(
    _ playbook: String, plays: Int = 1, servers: [HostName] = ["s1", "s2", "s3"],
    withoutSudo: String = ""
  ) throws -> AnsibleCheck {
    let command = try command(for: playbook, plays: plays, servers: servers)
    let answer = try runScript(command.check.request.command, withoutSudo: withoutSudo)
    return try command.check.parse(FactAnswer(status: Int(answer.status), output: answer.output))
  }

  func runAnsibleVault(_ arguments: String...) throws -> String {
    let result = try run(
      "\(oracleDirectory ?? "")/bin/ansible-vault",
      arguments + ["--vault-password-file", folder.file("vault-key")],
      in: URL(filePath: folder.path))
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  @Test(
    "reports a rejected sudo password or an unrecognized sudo prompt without retrying sudo", .long)
  func sudo() throws {
    // Like sudo-rs, the stub prints a prompt that Ansible does not recognize.
    try folder.program(
      "#!/bin/sh\necho ran >>\(folder.file("log"))\necho '[sudo: x] Password:' >&2; read -r _\n",
      "sudo")
    let check = try check(
      """
      - hosts: s1:s2
        gather_facts: false
        vars:
          ansible_become_exe: \(folder.file("sudo"))
          ansible_become_password: wrong
          ansible_local_become_success_timeout: 2
        tasks: [{ ping: , become: true, become_user: nobody, vars: { ansible_pipelining: true } }]

      """, withoutSudo: "s1")
    #expect(check.tasks.sorted { $0.host < $1.host }.map(\.outcome) == [.password, .prompt])
    #expect(check.unavailableHosts == ["s1", "s2"])
    #expect(folder.text(of: "log") == "ran\n")
  }

  @Test(
    "pauses Ansible before each server if a play could stop k3s on that server",
    arguments: [
      "- hosts: master\n  serial: 1\n  tasks: [{ reboot: , changed_when: false }]\n",
      // A role's handler restarts k3s, using the alias `unit` for `name`.
      "- hosts: all\n  gather_facts: false\n  roles: [k3s-options]\n",
      // The play targets a group that is created during the run.
      """
      - hosts: master
        gather_facts: false
        tasks: [{ group_by: { key: to_restart } }]
      - hosts: to_restart
        gather_facts: false
        tasks: [{ command: reboot }]
      """,
    ])
  func gates(playbook: String) throws {
    try folder.write(
      "- copy: { content: a, dest: /nowhere }\n", to: "roles/k3s-options/tasks/main.yaml")
    try folder.write(
      "- name: restart\n  systemd: { unit: k3s, state: restarted }\n",
      to: "roles/k3s-options/handlers/main.yaml")
    let gates = try check(playbook, plays: playbook.contains("group_by") ? 2 : 1).gates
    #expect(gates.map(\.host).sorted() == ["s1", "s2", "s3"])
  }

  @Test(
    "the plan runs changed_when: false commands, except those that stop the host or k3s", .long)
  func unchangedCommands() throws {
    let reads = [
      "test -f /run/reboot-required || echo reboot not needed", "last reboot",
      "systemctl is-active k3s",
    ]
    let stops = [
      "sync\\nshutdown -r now", "sudo /sbin/reboot", "systemctl restart --no-block {{ 'k3s' }}",
      "systemctl disable --now k3s", "k3s-killall.sh", "pkill k3s",
    ]
    // The leading `exit` keeps the rest of the command from running if planning executes the task by mistake.
    let tasks = (reads + stops).map {
      #"    - { shell: "exit\n\#($0)", changed_when: false, check_mode: false }"# + "\n"
    }
    let play = "- hosts: master\n  gather_facts: false\n  tasks:\n"
    let all = try check(play + tasks.joined())
    #expect(
      all.tasks.filter { $0.host == "s1" }.map(\.outcome)
        == reads.map { _ in .ran } + stops.map { _ in .runs })
    #expect(all.gates.count == 3)
    #expect(try check(play + tasks[0]).gates.isEmpty)
  }

  @Test("delegate_to may name a server in a kubectl task, but not in a reboot task", .long)
  func delegatedReboot() throws {
    let play = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - "
    let refusal = try #require(throws: Diagnostic.self) {
      try check(play + "reboot:\n      delegate_to: \"{{ item }}\"\n      loop: [s1, s2, s3]\n")
    }
    #expect(refusal.summary.contains("delegated"))
    #expect(refusal.location?.line == 4)
    #expect(refusal.remedy?.text.contains("helix_stops_servers") == true)
    let agentReboot = "reboot:\n      delegate_to: \"{{ groups.worker[0] }}\"\n"
    for task in ["command: kubectl get service\n      delegate_to: s1\n", agentReboot] {
      let harmless = try check(play + task)
      #expect(harmless.gates.isEmpty && harmless.tasks.count == 1, "\(task)")
    }
    let withoutCluster = try check(
      play + "reboot:\n      delegate_to: \"{{ item }}\"\n      loop: [s1, s2]\n", servers: [])
    #expect(withoutCluster.tasks.count == 1)
  }

  @Test("hides vault-encrypted values and the old file content in diffs")
  func secrets() throws {
    try folder.write("first line of a key\nsecond line of it\n", to: "files/tls.key")
    _ = try runAnsibleVault("encrypt", "files/tls.key")
    let inline = try runAnsibleVault("encrypt_string", "--name", "password", "correct horse")
    try folder.write(
      """
      all:
        vars:
          ansible_connection: local
          ansible_python_interpreter: /usr/bin/python3
          \(inline.replacing("\n", with: "\n    "))
        hosts: { a1: {} }

      """, to: "hosts.yaml")
    let old = try folder.write("older secret\n", to: "kept")
    let tasks = try check(
      """
      - hosts: a1
        gather_facts: false
        tasks:
          - copy: { src: tls.key, dest: "\(folder.path)/key" }
          - copy: { content: "{{ password }}\\n", dest: "\(old)" }
          - copy: { content: "plain\\n", dest: "\(folder.path)/plain" }
      """
    ).tasks
    #expect(tasks.count == 3)
    let shown = tasks.map(\.diff).joined()
    #expect(shown.contains("+plain") && shown.contains("‹secret"))
    for secret in ["first line", "second line", "correct horse", "older secret"] {
      #expect(!shown.contains(secret), "\(shown)")
    }
  }

  /// Runs tasks in check mode on one host.
  ///
  /// The host has a vault-encrypted password and PIN, and several variables that refer to the password.
  private func checkWithPassword(_ tasks: String) throws -> [AnsibleCheck.Task] {
    let encrypted = try ["vault_password": "correct horse", "pin": "12"].sorted(by: <)
      .map { try runAnsibleVault("encrypt_string", "--name", $0.key, $0.value) }
    try folder.write(
      encrypted.joined(separator: "\n") + """

        password: "{{ vault_password }}"
        url: "postgres://app:{{ password }}@db/"
        users: [{ name: ann, password: "{{ password }}" }]
        guests: [{ name: bob }]

        """, to: "group_vars/all.yaml")
    return try check("- hosts: a1\n  gather_facts: false\n  tasks:\n" + tasks).tasks
  }

  /// Returns a `copy` task whose content is the template.
  private func copyTask(_ template: String) throws -> String {
    let content = String(decoding: try JSONEncoder().encode(template), as: UTF8.self)
    return "    - copy: { content: \(content), dest: \"\(folder.path)/new\" }\n"
  }

  @Test("masks a secret with special characters in the output of each Jinja encoding filter", .long)
  func masksEncodedSecrets() throws {
    let texts = awkwardTexts(tries(60), seed: 5, without: ["\r", "\n", "\u{85}", "\u{2028}"])
    let secrets = Dictionary(
      uniqueKeysWithValues: texts.enumerated().map { ("s\($0)", "pass\($0)-\($1)") })
    try folder.write(Array(JSONEncoder().encode(secrets)), to: "secrets.yaml")
    _ = try runAnsibleVault("encrypt", "secrets.yaml")
    let filters = ["string", "trim", "urlencode", "to_json", "quote", "b64encode"]
    let lines = secrets.keys.sorted().flatMap { name in filters.map { (name, $0) } }
    try folder.write(
      lines.map { "\($0) \($1) {{ \($0) | \($1) }}\n" }.joined(), to: "templates/secrets.j2")
    let tasks = try check(
      """
      - hosts: a1
        gather_facts: false
        vars_files: [secrets.yaml]
        tasks: [{ template: { src: secrets.j2, dest: "\(folder.path)/new" } }]
      """
    ).tasks
    // Ignore the quotes added by the `to_json` and `quote` filters, because they reveal nothing about the secret.
    let shown = tasks.map(\.diff).joined().filter { !"'\"".contains($0) }.split(separator: "\n")
    #expect(shown.dropFirst(3).map(String.init) == lines.map { "+\($0) \($1) ‹secret \($0)›" })
  }

  @Test("masks a secret that is referenced through another variable", .long)
  func aliases() throws {
    let tasks = try checkWithPassword(
      copyTask("{{ password }} {{ url }}\n") + copyTask("{{ guests[0].name | upper }}\n")
        + copyTask("Basic {{ ('app:' ~ password) | b64encode }}\n")
        + copyTask("{% for user in users %}{{ user.name }}:{{ user.password }}\n{% endfor %}"))
    let secret = "‹secret vault_password›"
    #expect(
      tasks.map { $0.diff.split(separator: "\n").last } == [
        "+\(secret) postgres://app:\(secret)@db/", "+BOB", "+Basic \(secret)", "+ann:\(secret)",
      ])
  }

  @Test("hides a diff that contains a value derived from a secret", .long)
  func derivedValues() throws {
    try folder.write("{{ password | upper }}\n", to: "templates/upper.j2")
    let templates = [
      "{{ password | hash('sha256') }}", "{{ password[:4] }}", "{{ pin }}", "{{ fact }}",
      "{{ password | b64encode | b64encode }}", "{{ lookup('template', 'upper.j2') }}",
      "{{ hostvars['a1'].password | upper }}",
      "{% for user in users %}{{ user.password | reverse }}{% endfor %}",
    ]
    let tasks = try checkWithPassword(
      "    - set_fact: { fact: \"{{ password | hash('md5') }}\" }\n"
        + templates.map(copyTask).joined()
          + """
              - template: { src: upper.j2, dest: "\(folder.path)/new" }
              - copy: { content: "{{ item }}", dest: "\(folder.path)/new" }
                loop: "{{ users | map(attribute='password') | map('upper') | list }}"

          """)
    #expect(tasks.count == templates.count + 2)
    for (task, template) in zip(tasks, templates + ["a template", "a loop"]) {
      let message = "diff hidden: it contains a value derived from a secret"
      #expect(task.fields == [FieldChange("\(folder.path)/new", diff: message)], "\(template)")
    }
  }

  @Test("hides old file content in which a secret is base64-encoded with other text", .long)
  func encodedWithOtherText() throws {
    let old = Data("app:correct horse".utf8).base64EncodedString()
    try folder.write("auth \(old)\n", to: "new")
    let tasks = try checkWithPassword(copyTask("nothing\n"))
    #expect(tasks.map(\.diff.isEmpty) == [false])
    #expect(!tasks.map(\.diff).joined().contains(old.prefix(6)))
  }

  @Test("fully masks a secret whose base64 encoding contains a shorter secret", .long)
  func masksOverlappingSecrets() throws {
    // The base64 of the password starts with Y29ycmVjdCBo.
    try folder.write(
      runAnsibleVault("encrypt_string", "--name", "code", "29"), to: "group_vars/worker.yaml")
    let tasks = try checkWithPassword(copyTask("{{ password | b64encode }}\n"))
    #expect(tasks.map { $0.diff.split(separator: "\n").last } == ["+‹secret vault_password›"])
  }

  @Test("truncates a long diff without revealing the start of a secret", .long)
  func truncatedDiff() throws {
    let secret = "Q" + String(repeating: "z", count: 300)
    try folder.write(
      runAnsibleVault("encrypt_string", "--name", "long", secret), to: "group_vars/all.yaml")
    let task = try copyTask("{% for number in range(100) %}{{ long }} {% endfor %}")
    let shown = try check("- hosts: a1\n  gather_facts: false\n  tasks:\n" + task).tasks.map(\.diff)
    #expect(shown.count == 1 && shown[0].contains("‹secret long›") && !shown[0].contains("Qz"))
  }

  @Test(
    "runs read-only tasks during the plan and passes their results to later tasks",
    .long)
  func readOnlyTasks() throws {
    let tasks = try check(
      """
      - hosts: a1
        gather_facts: false
        tasks:
          - name: look
            shell: "echo x >>tries; [ $(wc -l <tries) -gt 2 ] && echo found"
            args: { chdir: "\(folder.path)" }
            register: seen
            until: seen.rc == 0
            retries: 5
            delay: 0
            check_mode: false
            changed_when: false
          - name: fails
            command: test -e /nowhere
            register: missing
            check_mode: false
            changed_when: false
            ignore_errors: true
          - command: test -e /nowhere
            register: broken
            check_mode: false
            changed_when: false
          - copy: { content: a, dest: /nowhere }
            when: broken.rc == 0
          - command: touch "\(folder.path)/changed"
            check_mode: false
          - copy: { content: "{{ seen.stdout }} {{ missing.rc }}\\n", dest: "\(folder.path)/new" }
          - command: uptime
            register: later
          - command: "rm -r \(folder.path)/{{ later.stdout }}"
            check_mode: false
            changed_when: false
      """
    ).tasks
    #expect(
      tasks.map(\.outcome) == [.ran, .ran, .unknown, .unknown, .runs, .changed, .runs], "\(tasks)")
    #expect(tasks.map(\.diff).joined().contains("+found 1"), "\(tasks)")
    #expect(!FileManager.default.fileExists(atPath: folder.file("changed")))
  }

  @Test("a host without Python is usable only if an earlier task installs Python", .long)
  func python() throws {
    let missingInterpreter = "{ ansible_python_interpreter: /nowhere/python3 }"
    let copy = "copy: { content: a, dest: /nowhere }"
    let without = try check("- hosts: a1\n  vars: \(missingInterpreter)\n  tasks:\n    - \(copy)\n")
    #expect(without.unavailableHosts == ["a1"])
    let prepared = try check(
      """
      - hosts: a1
        gather_facts: false
        vars: \(missingInterpreter)
        tasks:
          - raw: apt-get install -y python3
          - \(copy)
      """)
    #expect(prepared.unavailableHosts == [] && prepared.tasks.map(\.outcome) == [.runs, .unknown])
  }

  @Test("check mode continues after a task whose outcome cannot be predicted", .long)
  func unknownOutcomes() throws {
    let tasks = try check(
      """
      - hosts: worker
        gather_facts: false
        any_errors_fatal: true
        tasks:
          - command: which k3s
            register: found
            changed_when: false
          - meta: end_host
            when: found.rc == 0
          - copy: { src: missing, dest: /nowhere }
            run_once: true
          - command: { cmd: "{{ item }}" }
            loop: []
          - name: last
            command: touch /nowhere
      """
    ).tasks
    #expect(tasks.map(\.outcome) == [.unknown, .unknown, .runs], "\(tasks)")
    #expect(tasks.last?.name == "last")
  }
}
