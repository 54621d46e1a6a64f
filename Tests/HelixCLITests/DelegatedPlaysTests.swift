import Foundation
import TestSupport
import Testing

private let oracles = ProcessInfo.processInfo.environment["HELIX_ORACLES"]

@Suite(
  "plays that Ansible runs", .enabled(if: oracles != nil, "ansible is not in $HELIX_ORACLES/bin"))
struct DelegatedPlaysTests {
  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    // Nobody listens there.
    try folder.write(
      "all: { hosts: { web-1: { ansible_host: 127.0.0.1, ansible_port: 1 } } }\n",
      to: "inventory/hosts.yaml")
    try folder.write(
      "- hosts: all\n  gather_facts: false\n  tasks:\n    - command: uptime\n", to: "sound.yaml")
  }

  /// Runs a program in a terminal, and types each answer when its question is there.
  private static let typist = """
    import os, pty, sys
    pid, terminal = pty.fork()
    if pid == 0:
      os.execvp(sys.argv[1], sys.argv[1:])
    said = ""
    def listen():
      try:
        text = os.read(terminal, 4096).decode(errors="replace")
      except OSError:
        text = ""
      sys.stdout.write(text)
      return text
    for line in sys.stdin.read().splitlines():
      question, answer = line.split("\\t")
      while question not in said:
        if not (text := listen()):
          sys.exit(f"never asked: {question}")
        said += text
      said = said.partition(question)[2]
      os.write(terminal, f"{answer}\\n".encode())
    while listen():
      pass
    sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    """

  private func helix(
    _ arguments: String..., path: String = "\(oracles ?? "")/bin:/usr/bin:/bin"
  ) throws -> ProcessResult {
    try run(
      helixInfra, arguments,
      in: URL(filePath: folder.path),
      environment: ["PATH": path, "HOME": folder.path, "NO_COLOR": "1", "COLUMNS": "200"])
  }

  @Test("validate tells what Ansible finds wrong, at its place, in each playbook", .long)
  func syntax() throws {
    #expect(try helix("validate", "sound.yaml").status == 0)
    try folder.write(
      "- hosts: all\n  tasks:\n    - command: uptime\n    - nobody.has.this: {}\n",
      to: "broken.yaml")
    for playbooks in [["broken.yaml", "sound.yaml"], ["sound.yaml", "broken.yaml"]] {
      let said = try helix("validate", playbooks[0], playbooks[1])
      #expect(said.status == 64, "\(said.all)")
      #expect(said.errors.contains("broken.yaml:4:7: error: "), "\(said.all)")
      #expect(said.errors.contains("nobody.has.this"), "\(said.all)")
    }
    let planned = try helix("plan", "broken.yaml")
    #expect(planned.status == 4 && planned.all.contains("nobody.has.this"), "\(planned.all)")
  }

  @Test("validate has Ansible check the syntax of plays whose variables are encrypted")
  func vaulted() throws {
    try folder.write(
      "ansible_become_password: \"{{ vault_become }}\"\n", to: "inventory/group_vars/all/main.yml")
    try folder.write(
      "$ANSIBLE_VAULT;1.1;AES256\n6263316365\n", to: "inventory/group_vars/all/vault.yml")
    try folder.write("vault password\n", to: "password")
    try folder.write("[defaults]\nvault_password_file = password\n", to: "ansible.cfg")
    let said = try helix("validate", "sound.yaml")
    #expect(said.status == 0, "\(said.all)")
  }

  @Test("questions of plays are asked once before the plan and during apply, in a terminal", .long)
  func asking() throws {
    try folder.write(
      "all: { hosts: { localhost: { ansible_connection: local } } }\n", to: "inventory/hosts.yaml")
    try folder.write(
      """
      - hosts: all
        gather_facts: false
        vars_prompt:
          - { name: who, prompt: "Who are you?", private: false }
          - { name: pin, prompt: "Which PIN?" }
          - { name: colour, default: red }
        tasks:
          - pause: { prompt: "Is all ready?" }
            register: ready
          - pause: { minutes: 0 }
          - copy:
              content: "{{ who }} {{ pin }} {{ colour }} {{ ready.user_input }}\\n"
              dest: "\(folder.path)/answers"

      """, to: "asking.yaml")
    let refused = try helix("plan", "asking.yaml")
    #expect(refused.errors.contains("fix: set it on the command line: -e who="), "\(refused.all)")
    let alone = try helix("apply", "--auto-approve", "-e", "who=ann pin=1234", "asking.yaml")
    #expect(
      alone.status == 4 && alone.errors.contains("cannot prompt for \"Is all ready?\""),
      "\(alone.all)")
    let asked = try run(
      "python3", ["-c", Self.typist, helixInfra, "apply", "--auto-approve", "asking.yaml"],
      in: URL(filePath: folder.path),
      input: "Who are you?: \tann\nWhich PIN?: \t12345\n[red]: \t\nIs all ready?: \tyes, all\n",
      environment: [
        "PATH": "\(oracles ?? "")/bin:/usr/bin:/bin", "HOME": folder.path, "NO_COLOR": "1",
        "TERM": "dumb",
      ])
    #expect(asked.status == 0, "\(asked.all)")
    let answers = try String(contentsOfFile: folder.file("answers"), encoding: .utf8)
    #expect(answers == "ann 12345 red yes, all\n", "\(asked.all)")
  }

  @Test("a host that Ansible cannot reach is named")
  func unreachable() throws {
    let said = try helix("plan", "sound.yaml")
    #expect(said.all.contains("Ansible cannot reach web-1"), "\(said.all)")
    #expect(said.all.contains("2 deferred"), "\(said.all)")
  }

  @Test("without Ansible such a play is refused, with its reason and the way to install it")
  func missing() throws {
    // What a shell says of a program that is not there.
    try folder.write("#!/bin/sh\nexit 127\n", to: "bin/ansible-playbook", mode: 0o755)
    for command in ["validate", "plan"] {
      let said = try helix(command, "sound.yaml", path: "\(folder.path)/bin:/usr/bin:/bin")
      #expect(said.status != 0, "\(said.all)")
      #expect(said.all.contains("ansible-playbook is not installed on this machine"), "\(said.all)")
      #expect(said.all.contains("\"command\" is not supported in native plays"), "\(said.all)")
      #expect(said.all.contains("pipx install"), "\(said.all)")
    }
  }
}
