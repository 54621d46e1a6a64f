import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Takes the steps that the changelog has for the projects of version 0.3, and no others.
  @Suite(
    "a project of version 0.3", .long,
    .enabled(if: version3Binary != nil, "needs HELIX_RELEASED_0_3_BINARY, which scripts/test sets"))
  struct Version3ProjectTests {
    private let project: NewProject
    private let released: String

    init() throws {
      project = try NewProject()
      released = try #require(version3Binary)
    }

    @Test("the example reaches an empty plan without a restart")
    func example() throws {
      let files = "inventory playbooks manifests Taskfile.yml .gitignore Tests/Lab/example"
      let script = #"""
        git -C "$0" archive a90082fd \#(files) | tar -x -C "$1"
        "$1/Tests/Lab/example" . "$2"
        task setup HELIX="$3"
        """#
      try project.runChecked([
        "sh", "-ec", script, repository.path, project.scratch.folder("released"),
        project.lab.folder.path, released,
      ])
      try buildAndUpdate(on: (1...3).map { "master-\($0)" } + (1...4).map { "worker-\($0)" })
    }

    @Test("a project from init reaches an empty plan without a restart")
    func fromInit() throws {
      try project.runChecked(
        [released, "init", "home", "--server", "10.77.0.11", "10.77.0.12", "10.77.0.13"]
          + ["--vip", "10.77.0.9", "--agent", "10.77.0.21", "--user", "ops"])
      try project.useMirror()
      try project.writeSSHVariables()
      try buildAndUpdate(on: ["master-1", "master-2", "master-3", "worker-1"])
    }

    private func buildAndUpdate(on machines: [String]) throws {
      try project.lab.install(machines)
      try project.runChecked([released, "apply", "--auto-approve", "--accept-new-host-keys"])
      try project.runChecked([released, "plan", "--detailed-exitcode"])
      let starts = try machines.map(invocationID)

      try project.runChecked([helixInfra, "validate"])
      try project.runChecked([helixInfra, "apply", "--auto-approve"])
      try project.runChecked([helixInfra, "plan", "--detailed-exitcode"])
      #expect(try machines.map(invocationID) == starts)
    }

    /// Returns systemd's ID of the current start of k3s.
    private func invocationID(on machine: String) throws -> String {
      let id = try project.lab.shell(
        machine, "systemctl show -P InvocationID k3s k3s-agent | grep .")
      try #require(id.status == 0, "k3s has not started on \(machine)")
      return id.output
    }
  }
}
