import Foundation
@testable import HelixApp
@testable import HelixHost
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// A local shell that simulates a host with several users.
///
/// The login user is `nobody` with umask 027, and setpriv(1) replaces sudo.
private struct MultiUserShell: Shell, ShellProvider {
  let host = TaskCall.testHost
  var hasSudo = true
  var rootUmask = "022"

  func run(_ command: Command) async throws -> CommandOutput {
    guard hasSudo || command.become == .never else { throw Diagnostic("sudo requires a password") }
    var command = command
    let (id, umask) =
      switch command.become {
      case .never: (65534, "027")
      case .root: (0, rootUmask)
      case .user("daemon"): (1, "022")
      case .user(let name): throw Diagnostic("unknown user \(name)")
      }
    command.line = """
      umask \(umask); \(command.become == .never ? "" : "SUDO_USER=nobody") \
      setpriv --reuid \(id) --regid \(id) --clear-groups sh -c \(shellQuoted(command.line))
      """
    command.become = .never
    return try await LocalShell(host: host).run(command)
  }

  func send(_ transfer: FileTransfer) async throws { throw Diagnostic("no transfer is expected") }
  func close() async {}
  func shell(to host: HelixModel.Host) async throws -> any Shell { self }
  func closeAll() async {}
}

@Suite(
  "file tasks run as the user that Ansible would use", .enabled(if: geteuid() == 0, "needs root"))
struct TaskUserTests {
  /// A root-owned directory that contains `home`, owned by the login user, and `app`, owned by `daemon`.
  private let directory: SpecialCharacterFolder

  init() throws {
    directory = try SpecialCharacterFolder()
    try runScript("chmod 755 . ..; mkdir -m 755 home app; chown 65534:65534 home; chown 1:1 app")
  }

  @discardableResult
  private func runScript(_ script: String) throws -> String {
    try run("sh", ["-c", "cd \(shellQuoted(directory.path)) && \(script)"]).output
  }

  private func ownersAndModes(_ names: String) throws -> [String] {
    try runScript("stat -c '%u:%g %a' \(names)").split(separator: "\n").map(String.init)
  }

  private func task(
    _ module: String, _ name: String, _ arguments: [String: String] = [:], as user: Become = .never
  ) -> TaskCall {
    let here = SourceLocation(file: "site.yaml", line: 3, column: 7)
    let required =
      module == "copy" ? ["dest": directory(name), "content": "new\n"] : ["path": directory(name)]
    let entries = required.merging(arguments) { $1 }.map { key, text in
      Mapping.Entry(
        key: key, keyLocation: here,
        value: YAMLNode(Bool(text).map(Value.bool) ?? .text(text), at: here))
    }
    return TaskCall(
      module: module, arguments: Mapping(entries), host: TaskCall.testHost, title: "a task",
      become: user, location: here)
  }

  /// Applies the tasks, checks that the next plan is empty, and returns the first plan.
  @discardableResult
  private func converge(
    _ tasks: [TaskCall], on shell: MultiUserShell = MultiUserShell()
  ) async throws -> Plan {
    let host = LocalTaskRunner(remote: shell)
    let plan = try await host.plan(tasks)
    #expect(plan.pendingChanges.count == tasks.count, "\(plan.changes)")
    await host.apply(plan)
    let next = try await host.plan(tasks)
    #expect(next.pendingChanges == [] && next.deferred == [])
    return plan
  }

  /// Expects that the last task is refused, and returns the reason.
  @discardableResult
  private func expectRefusal(_ tasks: [TaskCall])
    async throws -> String?
  {
    let plan = try await LocalTaskRunner(remote: MultiUserShell()).plan(tasks)
    #expect(plan.refusals.map(\.summary) == ["the task needs root, but become: true is missing"])
    #expect(plan.refusals.first?.location == SourceLocation(file: "site.yaml", line: 3, column: 7))
    #expect(plan.pendingChanges.count == tasks.count - 1)
    return plan.refusals.first?.reason
  }

  @Test("the login user creates files with its umask", arguments: [true, false])
  func loginUser(hasSudo: Bool) async throws {
    try runScript("mkdir home/old; touch home/old/f; chown -R 65534:65534 home/old")
    let plan = try await converge(
      [
        task("file", "home/d/bin", ["state": "directory"]),
        task("copy", "home/d/bin/tool.conf", ["mode": "0600"]),
        task("copy", "home/new/plain"),
        task("copy", "home/script", ["mode": "+x"]),
        task("file", "home/link", ["state": "link", "src": "d"]),
        task("file", "home/old", ["state": "absent"]),
      ], on: MultiUserShell(hasSudo: hasSudo))
    #expect(
      try ownersAndModes(
        "home/d home/d/bin/tool.conf home/new home/new/plain home/script home/link")
        == ["750", "600", "750", "640", "750", "777"].map { "65534:65534 \($0)" })
    #expect(plan.warnings == [])
    #expect(
      plan.pendingChanges.allSatisfy { $0.fields.last == FieldChange("user", after: "nobody") })
    #expect(plan.requiresLock == hasSudo)
  }

  @Test("creates files as ansible_become_user, and defers the task if that user does not exist")
  func becomeUser() async throws {
    try await converge([task("copy", "app/f", as: .user("daemon"))])
    #expect(try ownersAndModes("app/f") == ["1:1 644"])
    let plan = try await LocalTaskRunner(remote: MultiUserShell())
      .plan([task("copy", "app/g", as: .user("missing"))])
    #expect(plan.deferredScopes.map(\.reason) == ["unknown user missing"])
  }

  @Test("a file task that runs as root uses root's umask")
  func rootUmask() async throws {
    let plan = try await converge(
      [task("copy", "f", as: .root), task("file", "d", ["state": "directory"], as: .root)],
      on: MultiUserShell(rootUmask: "077"))
    #expect(try ownersAndModes("f d") == ["0:0 600", "0:0 700"])
    #expect(plan.warnings == [])
  }

  @Test("refuses a path that the login user cannot write or see")
  func refusesWithoutPermission() async throws {
    try runScript("mkdir -m 700 private; touch private/f")
    try await expectRefusal([task("copy", "f")])
    try await expectRefusal([task("file", "private/f", ["state": "absent"])])
  }

  @Test("defers a task if only root can see its path and sudo is unavailable")
  func defersWithoutSudo() async throws {
    try runScript("mkdir -m 700 private; touch private/f")
    let plan = try await LocalTaskRunner(remote: MultiUserShell(hasSudo: false))
      .plan([task("file", "private/f", ["state": "absent"])])
    #expect(
      plan.deferredScopes.map(\.reason) == ["cannot manage \(directory("private/f")) without root"])
  }

  @Test("a file of root that needs no change is not refused")
  func unchangedFile() async throws {
    try runScript("echo new >f; chmod 644 f")
    let plan = try await LocalTaskRunner(remote: MultiUserShell()).plan([task("copy", "f")])
    #expect(plan.pendingChanges.isEmpty && plan.refusals.isEmpty)
  }

  @Test("preserves the owner and mode of an existing file, or refuses if that needs root")
  func preservesExistingOwnership() async throws {
    try runScript("cd home; touch own left; chown 65534:65534 own; chmod 664 own; chmod 600 left")
    try await expectRefusal([task("copy", "home/left")])
    #expect(
      try await expectRefusal([task("copy", "home/other", ["owner": "daemon"])])
        == "only root can set another owner")
    try await converge([task("copy", "home/own"), task("copy", "home/left", as: .root)])
    #expect(try ownersAndModes("home/own home/left") == ["65534:65534 664", "0:0 600"])
  }

  @Test("access checks account for ownership changes by earlier tasks")
  func earlierTasks() async throws {
    try runScript("mkdir -m 700 given")
    let owned = ["state": "directory", "owner": "nobody"]
    try await converge([
      task("file", "srv/site", owned, as: .root), task("copy", "srv/site/f"),
      task("file", "given", owned, as: .root), task("copy", "given/f"),
    ])
    #expect(try ownersAndModes("srv/site/f given/f") == ["65534:65534 640", "65534:65534 640"])
    try await expectRefusal([
      task("file", "home/root", ["state": "directory"], as: .root), task("copy", "home/root/f"),
    ])
  }

  @Test("refuses a change that would clear a directory's set-group-ID bit")
  func setGroupID() async throws {
    try runScript("cd home; mkdir a b; chown 65534:1 a b; chmod 2755 a b")
    try await expectRefusal([task("file", "home/a", ["mode": "g+w"])])
    try await expectRefusal([task("file", "home/b", ["state": "directory", "mode": "2770"])])
  }

  @Test("recurse needs root if an earlier task writes to the directory as root")
  func recurseAfterRoot() async throws {
    try await expectRefusal([
      task("copy", "home/f", as: .root),
      task("file", "home", ["recurse": "true", "owner": "nobody"]),
    ])
  }

  @Test("a copy into a directory needs access to that directory, not to its parent")
  func intoDirectory() async throws {
    var call = task("copy", "home")
    call.sourceName = "f"
    try await converge([call])
    #expect(try ownersAndModes("home/f") == ["65534:65534 640"])
  }
}

@Suite("tasks that need root")
struct RootOnlyTasksTests {
  private func refusals(invoker: String) throws -> [String] {
    let place = SourceLocation(file: "site.yaml", line: 3, column: 7)
    let name = Mapping.Entry(
      key: "name", keyLocation: place, value: YAMLNode(.text("jq"), at: place))
    let call = TaskCall(
      module: "ansible.builtin.apt", arguments: Mapping([name]), host: "a", title: "apt",
      become: .never, location: place)
    let tasks = RootOnlyTasks([call])
    let answer = FactAnswer(
      status: 0,
      output: "id uid=0(root) gid=0(root) groups=0(root)\numask 0022\ninvoker \(invoker)\n")
    var observation = Observation()
    for query in tasks.facts {
      observation.hosts[query.host] = .answered([query.request.id: answer])
    }
    return tasks.refusals(of: [try NativeModules.resource(for: call)], observation).values.map(
      \.summary)
  }

  @Test("refuses a task that lacks become: true if the login user is not root")
  func missingBecome() throws {
    #expect(try refusals(invoker: "ops") == ["the task needs root, but become: true is missing"])
    #expect(try refusals(invoker: "") == [])
  }
}
