import Foundation
@testable import HelixApp
@testable import HelixCLI
import HelixModel
import HelixPlan
import RecordedHosts
import ResourceTestSupport
import TestSupport
import Testing

@Suite("rendered plans of whole clusters")
struct PlanTextTests {
  private static let fixtures = repository.appending(
    path: "Tests/Modules/CLI/HelixCLITests/Fixtures/plans")

  /// Plans a new cluster on fresh hosts, from recorded facts and the example's playbooks.
  private func plan(hosts: Int, playbook: String = "site") throws -> Plan {
    let answers = repository.appending(path: "Benchmarks/Shared/Recorded/four-bare-hosts.json")
    let inventory = RecordedInventory(
      hosts: hosts,
      recorded: try JSONDecoder().decode(Observation.self, from: Data(contentsOf: answers)),
      playbooks: repository.appending(path: "playbooks").path)
    let project = try Project.load(
      PlanRequest(inventory: "inventory", playbooks: ["playbooks/\(playbook).yaml"]),
      catalogue: .all,
      reader: inventory)
    return try Planner.plan(
      project.desired, observation: inventory.observation, fingerprints: inventory.fingerprints)
  }

  @Test(
    "the plan of a new cluster fits on two screens for any number of hosts", arguments: [1, 7, 100])
  func newCluster(hosts: Int) throws {
    let text = PlanText().render(try plan(hosts: hosts), hostCount: hosts)
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    #expect(lines.count <= 80)
    #expect(lines.filter { $0.count > PlanText.width } == [])
    try expectRecorded(text, at: Self.fixtures.appending(path: "new-\(hosts).txt"))
  }

  @Test(
    "the plan of a new cluster takes one screen per role, and shows no hashes", arguments: [7, 200])
  func screenPerRole(hosts: Int) throws {
    let text = PlanText().body(try plan(hosts: hosts, playbook: "k3s"))
    for role in ["master-", "worker-"] {
      let sections = text.split(separator: "\n\n").filter {
        $0.prefix { $0 != "\n" }.contains(role)
      }
      #expect((3...30).contains(sections.flatMap { $0.split(separator: "\n") }.count), "\(text)")
    }
    #expect(!text.contains(/[0-9a-f]{12}/) && !text.contains("\\u{"), "\(text)")
  }

  @Test("a saved plan has the same summary, and names every resource that changes")
  func savedPlan() throws {
    let plan = try plan(hosts: 7)
    let saved = try JSONDecoder().decode(Plan.self, from: JSONEncoder().encode(plan))
    let text = PlanText().render(saved, hostCount: 7)
    #expect(text.hasPrefix("Create the cluster: k3s v1.29.1+k3s2, 3 servers, 4 agents.\n"))
    #expect(
      plan.pendingChanges.map(\.address.localName).filter { !text.contains(" \($0)  ") } == [])
  }

  @Test("a long plan cuts the diff of a file, but not the diff of the k3s settings")
  func longDiffs() {
    func text(files: Int) -> String {
      let diff = "@@ -1 +1,6 @@\n-old\n" + (1...6).map { "+line \($0)" }.joined(separator: "\n")
      let addresses =
        [ResourceAddress(host: "a", kind: "k3s-config")]
        + (1...files).map { ResourceAddress(host: "a", kind: "file", name: "/\($0)") }
      let changes = addresses.map {
        Change(address: $0, action: .update, fields: [.init("content", diff: diff)], reason: "")
      }
      return PlanText().render(Plan(changes: changes, graph: .empty), hostCount: 1)
    }
    #expect(text(files: 2).ranges(of: "+line 6").count == 3)
    let long = text(files: 20)
    #expect(long.ranges(of: "+line 6").count == 1 && long.ranges(of: "… 5 more").count == 20)
    #expect(long.hasPrefix("Resources on 1 host: 21 to update.\n") && long.contains("Use -v"))
  }

  @Test("names the objects of a bundle, and does not count tracking or waiting as a change")
  func objects() {
    func change(_ kind: String, _ name: String, _ action: Action) -> Change {
      var change = Change(
        address: .init(.cluster, kind: kind, name: name), action: action, reason: "r")
      change.bundle = kind == "object" ? "controller" : nil
      return change
    }
    let gate = change("phase", "apps", .update)
    let changes = [change("object", "a", .create), change("object", "b", .create), gate]
    #expect(
      PlanText().render(Plan(changes: changes, graph: .empty), hostCount: 1) == """
        cluster
          + 2 objects  controller
              a, b
          > phase:apps  r

        Use -v to show every change and step for each host.

        Plan: 2 to create, 0 to update, 0 to replace, 0 to delete.

        """)
    #expect(
      PlanText().closingLine(Plan(changes: [gate], graph: .empty), hostCount: 1)
        .hasPrefix("Plan: 0 to create, 1 to update"))
  }

  @Test("folds the per-node values of a new config, and keeps other differences apart")
  func newConfig() {
    let common = ["disable:", "  - traefik", "secrets-encryption: true", "x-arg:", "  - a=b,c"]
    let text = NewConfigText(files: [
      ("s1", ["cluster-init: true", "node-label:", "  - zone=a", "node-name: s1"] + common),
      ("s2", ["node-label:", "  - zone=a", "node-name: s2", "server: u"] + common),
      ("s3", ["node-label:", "  - zone=b", "node-name: s3", "server: u"] + common),
    ])
    #expect(
      text.lines == [
        "cluster-init: true  # on s1", "disable: [traefik]", "node-label: [zone=a]  # on s1, s2",
        "node-label: [zone=b]  # on s3", "node-name: {s1 … s3}",
        "secrets-encryption: true  # cannot be changed later", "server: u  # on s2, s3", "x-arg:",
        "  - a=b,c",
      ])
  }

  @Test("a new config shows the values of any number of nodes")
  func manyValues() {
    let files = "abcdefgh".map {
      (host: "n\($0)", lines: ["node-taint:", "  - \($0)=1:NoSchedule"])
    }
    #expect(
      NewConfigText(files: files).lines == ["node-taint: [{a, b, c, d, e, f, g, h}=1:NoSchedule]"])
  }

  @Test("Markdown lists nodes in restart order, and starts diff lines with + or -")
  func markdownRolloutOrder() throws {
    let text = PlanMarkdown().render(try ExampleRollout(nodes: 7).plan, hostCount: 7)
    #expect(
      text.contains(
        """
        | Node | Changes | Interruption | Order |
        |---|---|---|---|
        | master-1 | 2 to update | restarts k3s (canary) | 1 |
        | master-2, master-3 | 2 to update | restarts k3s | 2, 3 |
        | worker-1 | 2 to update | restarts k3s (canary) | 4 |
        | worker-2 … worker-4 | 2 to update | restarts k3s | 5 … 7 |

        """), "\(text)")
    #expect(text.contains(/\n- +- max-pods=110\n\+ +- max-pods=200\n/), "\(text)")
    let hostile = PlanMarkdown().render(
      try ExampleRollout(nodes: 1, suffix: "|<b>\n").plan, hostCount: 1)
    #expect(hostile.contains(#"| master-1\|\<b\>\\u{a} | 2 to update |"#), "\(hostile)")
  }

  @Test("the summary and the Markdown match their golden files", arguments: [7])
  func summary(hosts: Int) throws {
    let plan = try plan(hosts: hosts)
    let summary = PlanText(detail: .summary).render(plan, hostCount: hosts)
    #expect(summary.split(separator: "\n").filter { $0.count > PlanText.width } == [])
    try expectRecorded(summary, at: Self.fixtures.appending(path: "summary-\(hosts).txt"))
    try expectRecorded(
      PlanMarkdown().render(plan, hostCount: hosts),
      at: Self.fixtures.appending(path: "comment-\(hosts).md"))
  }

  @Test("Markdown includes warnings even if there are no changes")
  func warnings() {
    let warning = Diagnostic("burst-1 is in no inventory", severity: .warning)
    let text = PlanMarkdown().render(
      Plan(changes: [], graph: .empty, warnings: [warning]), hostCount: 2)
    #expect(
      text == """
        **helix-infra** · No changes. 2 hosts match.

        ```diff
        warning: burst-1 is in no inventory
        ```

        """)
    #expect(
      PlanMarkdown().render(Plan(changes: [], graph: .empty), hostCount: 2)
        == "**helix-infra** · No changes. 2 hosts match.\n")
  }

  @Test("Markdown stays below GitHub's size limit, and content cannot escape its code block")
  func largePlan() throws {
    let changes = (1...900).map { number in
      Change(
        address: ResourceAddress(host: "master-1", kind: "file", name: "/srv/\(number)"),
        action: .delete,
        fields: [FieldChange("content", diff: "@@ -1 +0,0 @@\n-```` </details> \(number) 😀")],
        reason: "it is to be gone")
    }
    let text = PlanMarkdown().render(Plan(changes: changes, graph: .empty), hostCount: 1)
    #expect(text.utf16.count <= 60_000 && text.utf16.count > 50_000)
    #expect(text.contains("more lines: see the saved plan\n`````\n"))
    #expect(text.hasSuffix("\n`````\n\n</details>\n"))
  }
}

@Suite("grouping of equivalent changes on several hosts")
struct SharedChangesTests {
  private func sections(_ texts: [(host: String, text: String)]) -> [String] {
    let changes =
      texts.map { host, text in
        Change(
          address: ResourceAddress(host: HostName(host), kind: "file", name: "/etc/motd"),
          action: .update,
          fields: [FieldChange("value", before: "x", after: text)], reason: "it differs")
      }
    return SharedChanges.sections(of: Plan(changes: changes, graph: .empty)).map {
      "\($0.title): \($0.changes[0].text.details[0].text)"
    }
  }

  @Test("hosts with different values share one plan entry only if each host's value is unique")
  func values() {
    #expect(
      sections([("a1", "1 of a1"), ("a2", "2 of a2"), ("a3", "3 of a3")]) == [
        "a1 … a3 (3 hosts): value: x -> {1 … 3} of {a1 … a3}"
      ])
    #expect(
      sections([("a1", "16G"), ("a2", "16G"), ("a3", "1G")]) == [
        "a1, a2 (2 hosts): value: x -> 16G", "a3: value: x -> 1G",
      ])
    #expect(
      sections([("a1", "a1 in 7"), ("a2", "a2 in 7"), ("a3", "a3 in 8")]) == [
        "a1, a2 (2 hosts): value: x -> {a1, a2} in 7", "a3: value: x -> a3 in 8",
      ])
  }

  @Test("matches a host name in a change's text only as a whole word")
  func matchesWholeHostNames() {
    #expect(
      sections([("a", "name: a, at cat"), ("db", "name: db, at cat")]) == [
        "a, db (2 hosts): value: x -> name: {a, db}, at cat"
      ])
    #expect(
      sections([("node", "node-name: node"), ("node-1", "node-name: node-1")]) == [
        "node, node-1 (2 hosts): value: x -> node-name: {node, node-1}"
      ])
    #expect(
      sections([("a", "fd00::a"), ("b", "fd00::b"), ("c", "fd00::10")]) == [
        "a, b, c (3 hosts): value: x -> fd00::{a, b, 10}"
      ])
  }
}

@Suite("compact lists of names and values")
struct NameRangesTests {
  @Test(
    "collapses consecutive numbers into a range",
    arguments: [
      (["a"], "a"), (["a1", "a2"], "a1, a2"), (["a1", "a2", "a3", "b"], "a1 … a3, b"),
      (["n08", "n09", "n10"], "n08 … n10"), (["n8", "n9", "n10.de"], "n8, n9, n10.de"),
      (["a1", "a3", "a5", "a7", "a9", "a11", "a13", "a14"], "a1, a3, a5, a7, a9, a11, 2 more"),
    ])
  func ranges(names: [String], text: String) { #expect(nameRanges(names, limit: 6) == text) }

  @Test(
    "factors out the common prefix and suffix without splitting words",
    arguments: [
      (["10.0.0.11", "10.0.0.12", "10.0.0.13"], "10.0.0.{11 … 13}"),
      (["0600", "0644"], "{0600, 0644}"),
      (["https://a:6443", "https://b:6443"], "https://{a, b}:6443"),
      (["a-a", "a-a-a"], "a-{a, a-a}"),
      (["é-1", "é-2"], "é-{1, 2}"),
    ])
  func values(values: [String], text: String) { #expect(variants(values) == text) }
}
