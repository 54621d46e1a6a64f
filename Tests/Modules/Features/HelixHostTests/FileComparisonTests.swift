import Foundation
@testable import HelixApp
import HelixModel
import HelixPlan
import HelixPlaybooks
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

private let ansiblePlaybook = ProcessInfo.processInfo.environment["HELIX_ORACLES"]
  .map { "\($0)/bin/ansible-playbook" }

/// Runs `file`, `copy` and `template` tasks in a scratch directory, natively and with Ansible.
@Suite("file, copy and template compared with Ansible")
struct FileComparisonTests {
  private static let setgidSetupScript = "chgrp 33 .; chmod 2775 ."

  /// Test cases: a script that prepares a directory, and tasks in which `@` is a placeholder for that directory.
  private static let comparisonCases: [(setup: String, tasks: [String])] = [
    ("mkdir d", ["copy: { src: one.conf, dest: @/d }"]),
    ("mkdir d", ["template: { src: sum, dest: @/d, force: false }"]),
    ("mkdir d; ln -s d l", ["copy: { src: one.conf, dest: @/l }"]),
    ("echo one >f; chmod 6755 f", ["copy: { src: one.conf, dest: @/f, owner: games }"]),
    ("echo two >f; chmod 6745 f", ["copy: { src: one.conf, dest: @/f, group: games }"]),
    ("echo one >f; ln f g", ["copy: { src: one.conf, dest: @/f, mode: 384 }"]),
    ("echo one >f; chmod 4755 f", ["file: { path: @/f, owner: root, mode: g+w }"]),
    (setgidSetupScript, ["copy: { src: one.conf, dest: @/x/y/ }"]),
    (setgidSetupScript, ["copy: { src: one.conf, dest: @/x/y/, directory_mode: '0750' }"]),
    (setgidSetupScript, ["copy: { src: one.conf, dest: @/f, force: ' no' }"]),
    (setgidSetupScript, ["file: { path: @/x/y, state: directory, mode: g+w, src: '' }"]),
    ("mkdir tree", ["copy: { src: tree, dest: @, owner: games, directory_mode: '0700' }"]),
    (":", ["copy: { src: one.conf, dest: @/f, owner: '005', mode: '', validate: '' }"]),
    (":", [#"copy: { content: a, dest: @/f.yaml, validate: "expr %s : '.*[.]yaml'" }"#]),
    ("mkdir d; touch d/f; ln -s f d/l", ["file: { path: @/d, recurse: true, owner: 5, mode: -w }"]),
    (":", ["file: { path: @/x/y, state: directory }", "file: { path: @/x, owner: games }"]),
    (
      "touch a b; chmod 600 a; ln -s a l",
      ["file: { path: @/l, src: b, state: link }", "file: { path: @/l, mode: '0600' }"]
    ),
    (
      ":",
      ["plain", "none", "comment", "return"].map { "template: { src: \($0), dest: @/\($0) }" }
    ),
  ]

  private let runner = LocalTaskRunner()
  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    for (path, text) in RandomFiles.sources { try folder.write(text, to: path) }
    try folder.write("{# only #}\n", to: "templates/comment")
    try folder.write("a\r{{ 1 }}\r", to: "templates/return")
    try folder.write("{{ template_destpath }}", to: "templates/destination")
    try folder.write("{{ omit }}", to: "templates/omit")
    try folder.write([0xE9], to: "templates/latin")
    try FileManager.default.createSymbolicLink(
      atPath: folder.folder("files/dangling") + "/link", withDestinationPath: "nowhere")
  }

  @Test(
    "file tasks convert arguments and resolve paths as Ansible does",
    .long,
    .enabled(
      if: ansiblePlaybook != nil && geteuid() == 0, "needs root, and Ansible in $HELIX_ORACLES"))
  func matchesAnsibleConversions() async throws {
    try await expectSameResultAsAnsible { root in
      let cases = Self.comparisonCases.enumerated().map { (path: "\(root)/\($0)", case: $1) }
      return (
        cases.map { "mkdir -p \($0.path); cd \($0.path); \($0.case.setup)\n" }.joined(),
        Self.playbook(
          cases.flatMap { entry in entry.case.tasks.map { $0.replacing("@", with: entry.path) } })
      )
    }
  }

  @Test(
    "randomly generated file tasks give the same result as in Ansible",
    .enabled(
      if: ansiblePlaybook != nil && geteuid() == 0, "needs root, and Ansible in $HELIX_ORACLES"),
    arguments: cases([1], long: [2, 3, 4]) as [UInt64])
  func matchesAnsibleForRandomTasks(seed: UInt64) async throws {
    try await expectSameResultAsAnsible { root in
      let files = RandomFiles(seed: seed, count: tries(40), root: root)
      return (files.setup, files.playbook)
    }
  }

  @Test(
    "a play is delegated to Ansible if running it natively could give a different result",
    arguments: [
      "copy: { content: a, dest: /home/$USER/f }", "file: { path: '/srv/${X}', state: absent }",
      "file: { path: srv, state: directory }", "file: { path: /l, src: ~/f, state: link }",
      "file: { path: /l, src: $HOME, state: link }",
      "sysctl: { name: vm.swappiness, value: '1', sysctl_file: /etc/$X }",
      "file: { path: /f, mode: 'u=g,g=o' }", "file: { path: /f, mode: u+rg }",
      "copy: { content: a, dest: /f, force: null }",
      "copy: { content: a, dest: /f, validate: 'test -f %s || true' }",
      "copy: { content: a, dest: /f, validate: 'grep 100%% %s' }",
      "copy: { content: a, dest: /f, validate: 'LANG=C visudo -cf %s' }",
      "copy: { content: { a: '{{ omit }}' }, dest: /f }",
      "copy: { content: a, src: '{{ omit }}', dest: /f }", "copy: { src: dangling, dest: /d }",
      "template: { src: destination, dest: /f }", "template: { src: omit, dest: /f }",
      "template: { src: latin, dest: /f }", "apt: { name: [jq, [curl]] }",
      "copy: { src: one.conf, dest: /d }\n    - file: { path: /d/one.conf, state: absent }",
    ])
  func delegatesUnsupportedTasks(task: String) throws {
    #expect(try isDelegated(compile(Self.playbook([task])).plays))
  }

  @Test(
    "defers a task if its path is unexpectedly a directory or a symlink to a directory",
    arguments: [
      ("mkdir d; ln -s d l", "file: { path: @/l/, state: absent }", "a symlink to a directory"),
      ("mkdir d; ln -s d l", "copy: { content: a, dest: @/l }", "a symlink to a directory"),
      ("mkdir d", "copy: { content: a, dest: @/d, force: false }", "is a directory"),
    ])
  func defersDirectoryConflicts(setup: String, task: String, reason: String) async throws {
    let root = try folder.folder("host")
    try #require(try run(script: "cd \(root); \(setup)").status == 0)
    let desired = try compile(Self.playbook([task.replacing("@", with: root)])).desired
    let plan = try await runner.plan(desired)
    #expect(plan.deferredScopes.map { $0.reason?.contains(reason) } == [true], "\(plan.changes)")
  }

  @Test(
    "recurse skips symlink targets outside the directory, with a warning",
    .needsRootOrUserNamespace)
  func linkOutOfTree() async throws {
    let root = try folder.folder("host")
    let setup = "cd \(root); umask 022; mkdir d; touch f d/g; ln -s ../f d/l"
    try #require(try run(script: setup).status == 0)
    let task = "file: { path: \(root)/d, recurse: true, mode: u+x }"
    let desired = try compile(Self.playbook([task])).desired
    await runner.apply(try await runner.plan(desired))
    #expect(try run(script: "cd \(root); stat -c %a f d/g").output == "644\n744\n")
    let again = try await runner.plan(desired)
    #expect(again.pendingChanges == [] && again.deferred == [])
    #expect(again.warnings.map { $0.summary.hasSuffix("keeps its mode and owner") } == [true])
  }

  @Test("a replaced file keeps its ACL", .needsRootOrUserNamespace)
  func accessControlList() async throws {
    let file = try folder.write("old", to: "host/f")
    // Set an ACL that grants write access to the owner and one named user, but not to the group. The format is
    // defined in linux/posix_acl_xattr.h.
    let script = """
      import os, struct, sys
      entries = [(1, 6, -1), (2, 6, os.getuid()), (4, 0, -1), (16, 6, -1), (32, 0, -1)]
      acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
      if sys.argv[2] == "set": os.setxattr(sys.argv[1], "system.posix_acl_access", acl)
      assert os.getxattr(sys.argv[1], "system.posix_acl_access") == acl
      """
    try #require(try run("python3", ["-c", script, file, "set"]).status == 0)
    try await runner.expectConvergence(
      "copy", ["dest": .text(file), "content": .text("new")], .update)
    #expect(try run("python3", ["-c", script, file, "check"]).status == 0)
    #expect(folder.files(below: "host").count == 1)
  }

  @Test("a copy with a directory as dest works for a unit file, but is deferred for sshd_config")
  func copyIntoDirectory() throws {
    try folder.write("", to: "files/app.service")
    try folder.write("", to: "files/sshd_config")
    let tasks = [
      "copy: { src: app.service, dest: /etc/systemd/system }",
      "service: { name: app, state: started }", "copy: { src: sshd_config, dest: /etc/ssh }",
    ]
    let desired = try compile(Self.playbook(tasks)).desired
    let answers = (desired.requiredFacts[TaskCall.testHost] ?? []).map { request in
      let output =
        switch request.id.rawValue {
        case "file:/etc/systemd/system", "file:/etc/ssh": "sort directory\nmode 755\n"
        case let id where id.hasPrefix("file:"): "sort nothing\n"
        default: "Id app.service\nLoadState not-found\nActiveState inactive\n"
        }
      return (request.id, FactAnswer(status: 0, output: output))
    }
    let plan = try Planner.plan(
      desired,
      observation: Observation(hosts: [TaskCall.testHost: .answered(Dictionary(answers) { $1 })]),
      fingerprints: SHA256Digests())
    #expect(plan.pendingChanges.map(\.address.kind) == ["file", "service"])
    #expect(plan.deferredScopes.map(\.reason) == ["/etc/ssh is a directory"])
  }

  /// Ansible does not delete the file either.
  ///
  /// ansible-core 2.19 reports no change, and 2.22 fails (`get_state` in modules/file.py).
  @Test("state: absent does not delete a regular file if the path ends with a slash")
  func trailingSlash() async throws {
    let file = try folder.write("", to: "host/f")
    let native = try compile(Self.playbook(["file: { path: \(file)/, state: absent }"]))
    try #require(!isDelegated(native.plays))
    let plan = try await runner.plan(native.desired)
    #expect(plan.pendingChanges.isEmpty && plan.deferredScopes.isEmpty)
  }

  @Test("rejects an empty src instead of copying the whole files/ directory")
  func emptySource() throws {
    let error = try #require(throws: Diagnostics.self) {
      try compile(Self.playbook(["copy: { src: '', dest: /d }"]))
    }
    #expect(error.all.map(\.summary) == ["\"src\" must not be empty"])
  }

  @Test("converts a numeric package name to a string, and cache_valid_time: 60.0 to an integer")
  func numbers() throws {
    let result = try compile(Self.playbook(["apt: { name: [jq, 2048], cache_valid_time: 60.0 }"]))
    let resources = result.desired.stages.flatMap(\.items).flatMap(\.resources)
    #expect(resources.map(\.address.name) == ["jq,2048"])
  }

  /// Applies a playbook natively and with Ansible, and expects identical files and no remaining changes.
  private func expectSameResultAsAnsible(
    _ make: (_ root: String) -> (setup: String, playbook: String)
  ) async throws {
    let (theirs, ours) = (folder.file("theirs"), folder.file("ours"))
    for root in [theirs, ours] {
      try #require(try run(script: "umask 022\n" + make(root).setup).status == 0)
    }
    let playbook = try folder.write(make(theirs).playbook, to: "theirs.yaml")
    let result = try run(
      script: """
        umask 022
        export ANSIBLE_HOME=\(folder.path) ANSIBLE_REMOTE_TMP=\(folder.path) ANSIBLE_PIPELINING=1 LC_ALL=C.UTF-8
        \(try #require(ansiblePlaybook)) -i localhost, -c local \(playbook) \\
          -e 'ansible_python_interpreter={{ ansible_playbook_python }}'
        """)
    try #require(result.status == 0, "\(result.all)")

    let native = try compile(make(ours).playbook)
    try #require(!isDelegated(native.plays), "\(native.plays)")
    await runner.apply(try await runner.plan(native.desired))
    let (expected, actual) = (try directoryListing(of: theirs), try directoryListing(of: ours))
    #expect(expected.subtracting(actual).sorted() == [], "only Ansible made these")
    #expect(actual.subtracting(expected).sorted() == [], "only helix-infra made these")
    for root in [ours, theirs] {
      let again = try await runner.plan(compile(make(root).playbook).desired)
      #expect(again.pendingChanges.map(\.address) == [])
      #expect(again.deferredScopes.map(\.reason) == [])
    }
  }

  private func directoryListing(of root: String) throws -> Set<String> {
    let result = try run(
      script: "cd \(root) && find . -printf '%p %y %m %U:%G %l\\n' -type f -exec sha256sum {} +")
    try #require(result.status == 0, "\(result.all)")
    return Set(result.output.split(separator: "\n").map { String($0).replacing(root, with: "@") })
  }

  private static func playbook(_ tasks: [String]) -> String {
    "- hosts: all\n  gather_facts: false\n  tasks:\n" + tasks.map { "    - \($0)\n" }.joined()
  }

  private func compile(_ playbook: String) throws -> (plays: [PlayCall], desired: DesiredState) {
    let path = try folder.write(playbook, to: "site.yaml")
    let host = HelixModel.Host(
      name: TaskCall.testHost, connection: Connection(address: "127.0.0.1", become: .root),
      groups: ["all"], variables: Mapping(), location: SourceLocation(file: "hosts.yaml"))
    let inventory = Inventory(
      hosts: [host], groups: [Group(name: "all", hosts: [TaskCall.testHost])])
    let reader = PlaybookReader(
      inventory: inventory, catalogue: Catalogue.core.specs, sources: DiskSourceReader())
    let request = PlanRequest(inventory: "inventory", playbooks: [path])
    return try PlayCompiler(
      request, ExtraVariables([], reader: DiskSourceReader()), .core, inventory
    ).compile(reader.read([path]).plays)
  }

  private func isDelegated(_ plays: [PlayCall]) -> Bool {
    plays.flatMap(\.items).contains { if case .ansible = $0 { true } else { false } }
  }
}
