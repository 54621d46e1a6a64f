import Foundation
import HelixRun
import TestSupport
import Testing

@Suite("the version and commit of the build")
struct BuildIdentityTests {
  @Test("--version prints only the number")
  func version() throws {
    #expect(try run(helixInfra, ["--version"]).output == Build.version + "\n")
  }

  @Test(
    "run records and support bundles name the version and the commit",
    .enabled(if: PersistentConnectionsFixture.isAvailable, "sshd is not installed"),
    .enabled(
      if: FileManager.default.fileExists(atPath: repository.path + "/.git"), "not a Git checkout"))
  func recordsCommit() throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    try fixture.waitUntilListening()
    func write(_ text: String, to path: String) throws {
      try Data(text.utf8).write(to: fixture.folder.appending(path: path))
    }
    // As root, a copy would be recorded on this machine, and the plans of other tests would warn about it.
    try write(
      "- { hosts: all, tasks: [{ file: { state: directory, path: \(fixture.folder.path)/a } }] }",
      to: "playbooks/site.yaml")
    let applied = try fixture.helix("apply", "--auto-approve")
    try #require(applied.status == 0, "\(applied.all)")
    let record = try #require(RunHistory.list(in: fixture.folder.path + "/.helix-infra").first)
    let start = try #require(try RunHistory.read(record.path).lines.first)
    #expect(start.version == 1 && start.buildVersion == Build.version)
    // HEAD may have moved since the build; Tests/EndToEnd/package compares the two.
    let commit = try #require(start.buildCommit)
    #expect(commit.wholeMatch(of: /[0-9a-f]{40}/) != nil)

    // Reject logins, so that the bundle collects nothing from this machine.
    try write("", to: "user.pub")
    try write(
      "cluster: home\nk3s: { version: v1.29.4+k3s1, servers: all, token: { secret: t } }",
      to: "inventory/cluster.yaml")
    let bundled = try fixture.helix("support-bundle", "-o", "b.tar.gz")
    let file = try run(
      "tar", ["-xOzf", "b.tar.gz", "--wildcards", "*/version.txt"], in: fixture.folder)
    #expect(file.output == "helix-infra \(Build.version)\ncommit \(commit)\n", "\(bundled.all)")
  }
}
