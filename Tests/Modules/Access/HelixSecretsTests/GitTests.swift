import Foundation
import HelixModel
import HelixSecrets
import TestSupport
import Testing

private let git = "/usr/bin/git"

@Suite(
  "secrets that git would commit",
  .enabled(if: FileManager.default.isExecutableFile(atPath: git), "git is not installed"))
struct GitTests {
  let scratch: ScratchFolder
  let store: FolderSecretStore

  init() throws {
    scratch = try ScratchFolder()
    store = FolderSecretStore(folder: try scratch.folder("project/secrets"))
    try runGit("init", "-q")
    try scratch.write("canary", to: "project/secrets/token")
  }

  @Test("accepts a secret file that git does not track")
  func acceptsUntrackedFile() throws {
    try scratch.write("x", to: "project/other")
    try runGit("add", "project/other")
    _ = try store.value(of: SecretName("token"))
  }

  @Test("rejects a secret file tracked by git", arguments: [["add", "-f"], ["add", "-f", "-N"]])
  func rejectsTrackedFile(how: [String]) throws {
    try runGit(how + ["project/secrets/token"])
    let problem = try #require(throws: Diagnostic.self) {
      try store.value(of: SecretName("token"))
    }
    #expect(problem.summary.hasSuffix("project/secrets/token is tracked by git"))
  }

  @Test(
    "accepts an untracked secret file when git tracks a file of the same name in another directory")
  func sharedSuffix() throws {
    try scratch.folder("copy/project/secrets")
    try scratch.write("x", to: "copy/project/secrets/token")
    try runGit("add", "-f", "copy/project/secrets/token")
    _ = try store.value(of: SecretName("token"))
  }

  @Test("detects a tracked secret file in an index of version 4, which compresses paths")
  func compressedIndex() throws {
    try scratch.write("x", to: "project/secrets/a")
    try runGit("add", "-f", "project/secrets")
    try runGit("update-index", "--index-version", "4")
    #expect(throws: Diagnostic.self) { try store.value(of: SecretName("token")) }
  }

  @Test(
    "detects a tracked secret file in another user's repository",
    .enabled(if: geteuid() == 0, "needs root"))
  func foreignRepository() throws {
    try runGit("add", "-f", "project/secrets")
    try runGit("config", "core.fsmonitor", "touch \(scratch.file("ran"))")
    try #require(chown(scratch.file(".git"), 65534, 65534) == 0)
    #expect(throws: Diagnostic.self) { try store.value(of: SecretName("token")) }
    #expect(!FileManager.default.fileExists(atPath: scratch.file("ran")))
  }

  @Test("detects a tracked secret file in a linked git worktree")
  func worktree() throws {
    try scratch.write("x", to: "project/other")
    try runGit("add", "project/other")
    try runGit("-c", "user.name=t", "-c", "user.email=t@t", "commit", "-qm", "one")
    try runGit("worktree", "add", "-q", "\(scratch.path)/tree")
    try scratch.folder("tree/project/secrets")
    try scratch.write("canary", to: "tree/project/secrets/token")
    _ = try output(of: git, ["-C", "\(scratch.path)/tree", "add", "-f", "project/secrets/token"])
    let there = FolderSecretStore(folder: "\(scratch.path)/tree/project/secrets")
    #expect(throws: Diagnostic.self) { try there.value(of: SecretName("token")) }
    _ = try store.value(of: SecretName("token"))
  }

  private func runGit(_ arguments: String...) throws { try runGit(arguments) }

  private func runGit(_ arguments: [String]) throws {
    _ = try output(of: git, ["-C", scratch.path] + arguments)
  }
}
