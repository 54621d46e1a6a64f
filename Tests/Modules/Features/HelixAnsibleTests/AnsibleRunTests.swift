import Foundation
@testable import HelixAnsible
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("Ansible steps with a stub ansible-playbook")
struct AnsibleRunTests {
  private let directory: ScratchFolder
  private let command = AnsibleCommand(
    plays: [],
    options: AnsibleOptions(
      inventory: ["my hosts.yaml"], playbooks: [], limit: nil, tags: [], skipTags: [],
      extraVariables: [], builtInRoles: [.k3s]), servers: ["s1"])

  init() throws { directory = try ScratchFolder() }

  private func stubAnsiblePlaybook(_ script: String) throws {
    try directory.program("#!/bin/sh\n\(script)\n", "bin/ansible-playbook")
  }

  private func perform(_ instruction: Instruction) throws -> ProcessResult {
    let script = """
      export PATH=\(directory.path)/bin:/usr/bin:/bin TMPDIR=\(directory.path) HELIX_PID=\(getpid())
      set -eu
      \(try #require(instruction.script))
      """
    try directory.write(script, to: "step")
    return try run("timeout", ["60", "sh", directory.file("step")])
  }

  @Test("a paused Ansible run can be resumed and then returns its exit status")
  func gate() throws {
    try stubAnsiblePlaybook(
      """
      printf '[%s]' "$@"; echo
      echo helix-gate one
      timeout 60 sh -c 'until [ -e "$HELIX_GATES/one" ]; do sleep 0.05; done'
      printf 'helix-failed what\\037why\\n'
      exit 2
      """)
    let started = try perform(command.start(without: ["a1"], isLast: false))
    #expect(started.status == 0)
    #expect(started.output == "[--inventory][my hosts.yaml][--limit][all,localhost,!a1]\n")
    #expect(try perform(AnsibleCommand.openGate("other", isLast: false)).status == 0)
    #expect(try perform(AnsibleCommand.openGate("other", isLast: true)).status == 1)
    let finished = try perform(AnsibleCommand.openGate("one", isLast: true))
    #expect(finished.status == 2 && finished.all.contains("what\nwhy\n"), "\(finished.all)")
    #expect(try perform(AnsibleCommand.openGate("one", isLast: true)).status == 0)
  }

  @Test("a step fails if Ansible is about to stop a server unexpectedly")
  func unplannedGate() throws {
    try stubAnsiblePlaybook("echo helix-gate one")
    let result = try perform(command.start(without: [], isLast: true))
    #expect(result.status == 1 && result.all.contains("plan again"), "\(result.all)")
  }

  @Test("a step fails instead of hanging if Ansible has exited at its gate")
  func exitAtGate() throws {
    try stubAnsiblePlaybook(#"echo $PPID >"$TMPDIR/pid"; echo helix-gate one; exit 1"#)
    #expect(try perform(command.start(without: [], isLast: false)).status == 0)
    let wait = #"while [ -e "/proc/$(cat "$TMPDIR/pid")/fd/3" ]; do sleep 0.05; done"#
    try #require(try perform(.run(script: wait)).status == 0)
    let result = try perform(AnsibleCommand.openGate("one", isLast: true))
    #expect(result.status == 1 && result.all.contains("exited unexpectedly"), "\(result.all)")
  }

  @Test("provides the plugins and built-in roles to the syntax check")
  func setup() throws {
    let source = repository.appending(path: "Sources/Features/HelixAnsible/Scripts/report.py").path
    try stubAnsiblePlaybook(
      """
      cd "${PYTHONPATH%%:*}/ansible_collections/helix/infra" && [ -d roles/k3s/tasks ] &&
        [ "$(cat plugins/callback/report.py)" = "$(cat \(shellQuoted(source)))" ] && echo "$1 $HELIX_SERVERS"
      """)
    #expect(
      try perform(.run(script: command.syntaxCheck)).output.hasSuffix("\n--syntax-check s1\n"))
  }
}
