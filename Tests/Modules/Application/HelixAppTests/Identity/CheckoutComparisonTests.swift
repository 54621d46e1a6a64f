import Foundation
@testable import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import TestSupport
import Testing

/// Alice's clone applies a change, and Bob's clone of the same remote is compared with it.
@Suite("outdated checkouts")
final class CheckoutComparisonTests {
  private static let object = change(
    .update, ResourceAddress(.cluster, kind: "object", name: "namespace/shop"))
  private static let edit = "sed -i s/^1$/new/ apps/a"

  private let folder: ScratchFolder
  private var history = SourceHistory()
  private var records: [String: Set<String>] = [:]

  init() async throws {
    folder = try ScratchFolder()
    try shell(
      ".",
      """
      git init -q --bare -b main origin; git clone -q origin alice; cd alice; git checkout -qb main
      mkdir apps; seq 30 >apps/a; echo b >apps/b; save; git push -qu origin main; cd ..; git clone -q origin bob
      """)
    try await apply("alice")
  }

  private static func change(_ action: Action, _ address: ResourceAddress) -> Change {
    Change(address: address, action: action, reason: "", steps: [])
  }

  private func shell(_ clone: String, _ script: String) throws {
    let functions = """
      git() { command git -c user.name=a -c user.email=a@example.invalid -c commit.gpgsign=false "$@"; }
      save() { git add -A; git commit -qm "$(basename "$PWD") $$"; }
      """
    let result = try run("sh", ["-ec", "\(functions)\ncd \(folder.file(clone))\n\(script)"])
    try #require(result.status == 0, "\(result.all)")
  }

  private func compare(_ clone: String) async throws -> CheckoutComparison {
    let directory = folder.file("\(clone)/apps")
    var sources: [String: String] = [:]
    for name in try FileManager.default.contentsOfDirectory(atPath: directory) {
      sources["\(directory)/\(name)"] = try String(
        contentsOfFile: "\(directory)/\(name)", encoding: .utf8)
    }
    let git = try #require(await GitCheckout(containing: directory, shell: LocalShell()))
    return await CheckoutComparison(
      git, sources: sources, history: history, ownRecords: records[clone] ?? [])
  }

  private func apply(_ clone: String, changing change: Change = object) async throws {
    let record = "20270105T00000\(history.newestNumber)Z-1.jsonl"
    history = try #require(
      await compare(clone).history(afterRunWith: record, by: clone, changing: [change]))
    records[clone, default: []].insert(record)
  }

  private func isRefused(_ clone: String) async throws -> Bool {
    try await compare(clone).error(changing: [Self.object]) != nil
  }

  @Test(
    "refuses a clone that never received an applied change",
    arguments: ["\(edit); save; git push -q", "echo c >apps/c; save", "rm apps/b; save", edit],
    [
      ":", "git fetch -q", "sed -i s/^30$/own/ apps/a",
      "sed -i s/^30$/own/ apps/a; save; git fetch -q",
      "git checkout -qb own; sed -i s/^30$/own/ apps/a; save; git push -q origin own; git fetch -q",
    ])
  func behind(alice: String, bob: String) async throws {
    try shell("alice", alice)
    try await apply("alice")
    try shell("bob", bob)
    #expect(try await isRefused("bob"))
  }

  @Test(
    "accepts a clone that has received the change in any way, even if it reverts it",
    arguments: [
      // A merge, and then an uncommitted, a local or a pushed revert.
      ("git push -q origin HEAD:main", "git pull -q; git checkout -q HEAD~ apps"),
      ("git push -q origin HEAD:main", "git pull -q; git revert --no-edit HEAD"),
      ("git revert --no-edit HEAD; git push -q origin HEAD:main", "git pull -q"),
      // A squash merge with a further change, or with a revert.
      (
        "git checkout -q main; git merge --squash topic; echo 31 >>apps/a; save; git push -q",
        "git pull -q"
      ),
      (
        "git checkout -q main; git merge --squash topic; save; git revert --no-edit HEAD; git push -q",
        "git pull -q"
      ),
      (
        "git push -q origin topic",
        "git fetch -q; git merge --squash origin/topic; echo 31 >>apps/a; save"
      ),
      // A squash merge of a branch that amended the applied line.
      (
        "sed -i s/new/newer/ apps/a; save; git push -q origin topic",
        "git fetch -q; git merge --squash origin/topic; save; git push -q"
      ),
      // A rebase onto another change of the same file.
      (
        "git checkout -q main; echo 31 >>apps/a; save; git checkout -q topic; git rebase -q main;"
          + " git push -q origin HEAD:main", "git pull -q"
      ),
      // A shallow clone of the newest commit.
      (
        "git revert --no-edit HEAD; git push -q origin HEAD:main",
        "cd ..; rm -rf bob; git clone -q --depth 1 file://$PWD/origin bob"
      ),
    ])
  func received(alice: String, bob: String) async throws {
    try shell("alice", "git checkout -qb topic; \(Self.edit); save")
    try await apply("alice")
    try shell("alice", alice)
    try shell("bob", bob)
    #expect(try await !isRefused("bob"))
  }

  @Test(
    "accepts a squash merge that omits one of the applied files, but not a clone that has only the older of them"
  )
  func partialSquash() async throws {
    try shell("alice", "git checkout -qb topic; \(Self.edit); save; git push -q origin topic")
    try shell(".", "git clone -q -b topic origin carol")
    try shell("alice", "echo new >apps/b; save")
    try await apply("alice")
    #expect(try await isRefused("carol"))
    try shell(
      "alice",
      "git checkout -q main apps/b; save; git checkout -q main; git merge --squash topic; save; git push -q"
    )
    try shell("bob", "git pull -q")
    #expect(try await !isRefused("bob"))
  }

  @Test("refuses a shallow clone of an older commit")
  func shallowAndBehind() async throws {
    try shell(".", "git clone -q --depth 1 file://$PWD/origin ci")
    try shell("alice", "\(Self.edit); save; git push -q")
    try await apply("alice")
    #expect(try await isRefused("ci"))
    try shell("ci", "echo a >README; save")
    #expect(try await isRefused("ci"))
  }

  @Test(
    "refuses another operator's clone of a branch that lacks an applied commit of the main branch")
  func staleBranch() async throws {
    try shell("alice", "\(Self.edit); save; git push -q")
    try await apply("alice")
    try shell(
      "bob", "git checkout -qb own; sed -i s/^30$/own/ apps/a; save; git push -q origin own")
    try shell(".", "git clone -q -b own origin carol")
    #expect(try await isRefused("carol"))
  }

  @Test(
    "accepts an operator who reverts an edit of their own, and then the others again",
    arguments: [(edit, "git checkout -q apps"), ("\(edit); save", "git reset -q --hard HEAD~")])
  func ownRevert(change: String, revert: String) async throws {
    try shell("alice", change)
    try await apply("alice")
    try shell("alice", revert)
    #expect(try await !isRefused("alice"))
    try await apply("alice")
    try shell("bob", "echo 31 >>apps/a")
    #expect(try await !isRefused("bob"))
  }

  @Test("a run that undoes nothing is accepted, and does not make its clone current")
  func unrelatedRun() async throws {
    try shell("alice", "\(Self.edit); save")
    try await apply("alice")
    let other = Self.change(.update, ResourceAddress(host: "a", kind: "file", name: "/etc/motd"))
    #expect(try await compare("bob").error(changing: [Self.change(.delete, other.address)]) != nil)
    #expect(try await compare("bob").error(changing: [other]) == nil)
    try await apply("bob", changing: other)
    #expect(try await isRefused("bob"))
  }

  @Test("after a run that undoes the change on purpose, neither clone is refused")
  func override() async throws {
    try shell("alice", "\(Self.edit); save")
    try await apply("alice")
    try await apply("bob")
    #expect(try await !isRefused("bob"))
    #expect(try await !isRefused("alice"))
  }

  @Test("a newer run that recorded only its commit is a warning until the clone has that commit")
  func runWithoutFiles() async throws {
    try shell("alice", "\(Self.edit); save; git push -q; git rev-parse HEAD >../commit")
    let json = """
      {"started":"20990101T000000Z","seconds":1,"failures":[],"start":{"changes":{},"steps":1,"parallelism":1,
      "command":"apply","overview":{"arguments":"","changes":[],"changeCount":0,
      "git":{"commit":"\(folder.text(of: "commit").prefix(40))","isDirty":false}}}}
      """
    let runs = [try JSONDecoder().decode(RunExcerpt.self, from: Data(json.utf8))]
    #expect(try await compare("bob").warning(about: runs)?.severity == .warning)
    try shell("bob", "git pull -q")
    #expect(try await compare("bob").warning(about: runs) == nil)
  }
}
