import Foundation
import HelixModel
import TestSupport
import Testing

private let oracleDirectory = ProcessInfo.processInfo.environment["HELIX_ORACLES"]

@Suite(
  "plays that Ansible runs",
  .enabled(if: oracleDirectory != nil, "ansible is not in $HELIX_ORACLES/bin"))
struct DelegatedPlaysTests {
  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    // Port 1 is closed, so the host is unreachable.
    try folder.write(
      "all: { hosts: { web-1: { ansible_host: 127.0.0.1, ansible_port: 1 } } }\n",
      to: "inventory/hosts.yaml")
    try folder.write(
      "- hosts: all\n  gather_facts: false\n  tasks:\n    - command: uptime\n", to: "sound.yaml")
  }

  /// A script that runs a program in a terminal and answers each prompt when it appears.
  private static let promptResponder = """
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

  private var helix: HelixCommand {
    let path = "\(oracleDirectory ?? "")/bin:/usr/bin:/bin"
    return HelixCommand(
      in: URL(filePath: folder.path),
      environment: ["PATH": path, "HOME": folder.path, "NO_COLOR": "1", "COLUMNS": "200"])
  }

  @Test("validate reports Ansible's syntax errors with their location, in any playbook", .long)
  func syntax() throws {
    #expect(try helix("validate", "sound.yaml").status == 0)
    try folder.write(
      "- hosts: all\n  tasks:\n    - command: uptime\n    - nobody.has.this: {}\n",
      to: "broken.yaml")
    for playbooks in [["broken.yaml", "sound.yaml"], ["sound.yaml", "broken.yaml"]] {
      let result = try helix("validate", playbooks[0], playbooks[1])
      #expect(result.status == 64, "\(result.all)")
      #expect(result.errors.contains("broken.yaml:4:7: error: "), "\(result.all)")
      #expect(result.errors.contains("nobody.has.this"), "\(result.all)")
    }
    let planned = try helix("plan", "broken.yaml")
    #expect(planned.status == 4 && planned.all.contains("nobody.has.this"), "\(planned.all)")
  }

  @Test("validate runs Ansible's syntax check on plays with encrypted variables")
  func validatesVaultedVariables() throws {
    try folder.write(
      "ansible_become_password: \"{{ vault_become }}\"\n", to: "inventory/group_vars/all/main.yml")
    try folder.write(
      "$ANSIBLE_VAULT;1.1;AES256\n6263316365\n", to: "inventory/group_vars/all/vault.yml")
    try folder.write("vault password\n", to: "password")
    try folder.write("[defaults]\nvault_password_file = password\n", to: "ansible.cfg")
    let result = try helix("validate", "sound.yaml")
    #expect(result.status == 0, "\(result.all)")
  }

  @Test("asks each vars_prompt and pause question once, and fails without a terminal", .long)
  func prompts() throws {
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
    let unattended = try helix("apply", "--auto-approve", "-e", "who=ann pin=1234", "asking.yaml")
    #expect(
      unattended.status == 4 && unattended.errors.contains("cannot prompt for \"Is all ready?\""),
      "\(unattended.all)")
    let asked = try run(
      "python3",
      ["-c", Self.promptResponder, helixInfra, "apply", "--auto-approve", "asking.yaml"],
      in: URL(filePath: folder.path),
      input: "Who are you?: \tann\nWhich PIN?: \t12345\n[red]: \t\nIs all ready?: \tyes, all\n",
      environment: [
        "PATH": "\(oracleDirectory ?? "")/bin:/usr/bin:/bin", "HOME": folder.path, "NO_COLOR": "1",
        "TERM": "dumb",
      ])
    #expect(asked.status == 0, "\(asked.all)")
    let answers = try String(contentsOfFile: folder.file("answers"), encoding: .utf8)
    #expect(answers == "ann 12345 red yes, all\n", "\(asked.all)")
  }

  @Test("reports a host that Ansible cannot reach")
  func unreachableHost() throws {
    let result = try helix("plan", "sound.yaml")
    #expect(result.all.contains("Ansible cannot reach web-1"), "\(result.all)")
    #expect(result.all.contains("2 deferred"), "\(result.all)")
  }

  @Test("explains how to install Ansible if a play needs it and it is missing")
  func missingAnsible() throws {
    // A shell exits with 127 if a command is not found.
    try folder.write("#!/bin/sh\nexit 127\n", to: "bin/ansible-playbook", mode: 0o755)
    for command in ["validate", "plan"] {
      let result = try helix.with(["PATH": "\(folder.path)/bin:/usr/bin:/bin"])(
        command, "sound.yaml")
      #expect(result.status != 0, "\(result.all)")
      #expect(
        result.all.contains("ansible-playbook is not installed on this machine"), "\(result.all)")
      #expect(result.all.contains("\"command\" is not supported in native plays"), "\(result.all)")
      #expect(result.all.contains("pipx install"), "\(result.all)")
    }
  }
}
