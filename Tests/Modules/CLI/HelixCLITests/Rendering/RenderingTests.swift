import HelixModel
import HelixPlan
import Testing

@testable import HelixCLI

@Suite("rendering of plans and diagnostics")
struct RenderingTests {
  private func plan() throws -> Plan {
    let file = ResourceAddress(host: "master-1", kind: "file", name: "/etc/motd")
    let service = ResourceAddress(host: "master-1", kind: "k3s-service")
    let write = Step(
      StepID(file, "write"), title: "write /etc/motd", host: "master-1", instructions: [])
    let elsewhere = StepID(ResourceAddress(host: "master-2", kind: "k3s-service"), "restart")
    let other = Step(elsewhere, title: "restart k3s", host: "master-2", instructions: [])
    let restart = Step(
      StepID(service, "restart"), title: "restart k3s", host: "master-1",
      after: [write.id, elsewhere], instructions: [])
    return Plan(
      changes: [
        Change(
          address: file, action: .update,
          fields: [
            FieldChange("mode", before: "0600", after: "0644"),
            FieldChange("content", diff: "@@ -1 +1 @@\n-old\n+new"),
            FieldChange("/etc/issue", diff: "the difference is not shown"),
          ], reason: "it differs", steps: [write.id]),
        Change(
          address: service, action: .update, reason: "its config changes",
          disruption: "restarts k3s on master-1", steps: [restart.id]),
        Change(
          address: ResourceAddress(host: "worker-1", kind: "swap"), action: .none,
          reason: "there is no swap"),
        Change(
          address: ResourceAddress(host: "worker-2", kind: "swap"), action: .none, reason: "",
          status: .deferred(
            Diagnostic("worker-2 does not answer", remedy: "see whether it is on"))),
      ], graph: try StepGraph([write, restart, other]))
  }

  @Test("renders a plan's changes, deferrals, interruptions and totals")
  func planText() throws {
    let text = PlanText().render(try plan(), hostCount: 3)
    #expect(
      text == """
        master-1
          ~ file:/etc/motd  it differs (mode: 0600 -> 0644)
                -old
                +new
              /etc/issue:
                the difference is not shown
          ~ k3s-service  its config changes

        worker-2
          ! swap  deferred
              worker-2 does not answer
              fix: see whether it is on

        interruptions, in this order
          restarts k3s on master-1

        Plan: 0 to create, 2 to update, 0 to replace, 0 to delete. 1 deferred.

        """)
  }

  @Test("a verbose plan lists each host's steps and their dependencies on other hosts")
  func steps() throws {
    let text = PlanText(detail: .steps).render(try plan(), hostCount: 3)
    #expect(
      text.hasPrefix(
        """
        master-1
          ~ file:/etc/motd  it differs
              mode: 0600 -> 0644
                @@ -1 +1 @@
                -old
                +new
              /etc/issue:
                the difference is not shown
              > write /etc/motd
          ~ k3s-service  its config changes
              > restart k3s
                depends on: restart k3s

        worker-1
          = swap  there is no swap

        """), "\(text)")
  }

  @Test("a step's dependencies, rollback and host are each shown once")
  func stepText() throws {
    let service = StepID(ResourceAddress(host: "node-3", kind: "k3s-service"), "start")
    let address = ResourceAddress(host: "node-1", kind: "k3s-uncordon")
    var step = Step(
      StepID(address, "uncordon"), title: "uncordon node-1, on node-2", host: "node-2",
      instructions: [], undo: [.run(script: "# one"), .run(script: "# two")])
    step.follows = [service]
    let before = Step(service, title: "start k3s on node-3", host: "node-3", instructions: [])
    let change = Change(
      address: address, action: .update, reason: "the upgrade is over", steps: [step.id])
    let text = PlanText(detail: .steps).render(
      Plan(changes: [change], graph: try StepGraph([before, step])), hostCount: 2)
    #expect(
      text.contains(
        """
              > uncordon node-1, on node-2
                if it fails: one, then two
                runs after: start k3s on node-3

        """), "\(text)")
  }

  @Test("renders every step and dependency for Graphviz and Mermaid")
  func graph() throws {
    let graph = try plan().graph
    #expect(
      GraphText(graph, isComplete: true).render(as: .mermaid) == """
        flowchart LR
          s1["master-1/file:/etc/motd<br/>write /etc/motd"]
          s2["master-2/k3s-service<br/>restart k3s"]
          s3["master-1/k3s-service<br/>restart k3s"]
          s1 --> s3
          s2 --> s3

        """)
    #expect(
      GraphText(graph, isComplete: true).render(as: .dot).contains(
        "\"master-2/k3s-service#restart\" -> \"master-1/k3s-service#restart\";"))
    let step = Step(
      StepID(ResourceAddress(.cluster, kind: "a"), "b"), title: "say \"<#1>\"", host: nil,
      instructions: [])
    #expect(
      GraphText(try StepGraph([step]), isComplete: true).render(as: .mermaid).contains(
        "say #34;#60;#35;1#62;#34;"))
  }

  @Test("a plan with nothing to do is one line")
  func emptyPlan() throws {
    let plan = Plan(changes: [], graph: .empty)
    #expect(PlanText().render(plan, hostCount: 7) == "No changes. 7 hosts match.\n")
    #expect(PlanText().closingLine(plan, hostCount: 1) == "No changes. 1 host matches.")
  }

  @Test("colours do not change the text")
  func coloursPreserveText() throws {
    let plain = PlanText().render(try plan(), hostCount: 3)
    let coloured = PlanText(style: .coloured).render(try plan(), hostCount: 3)
    #expect(coloured != plain)
    #expect(coloured.replacing(/\u{1B}\[[0-9;]*m/, with: "") == plain)
  }

  @Test("a diagnostic shows its source line with a marker")
  func snippet() {
    let renderer = DiagnosticText { _ in
      QuotableLines("cluster: helix\nk3s:\n\tversion: \"1.29\"\r")
    }
    let text = renderer.render(
      Diagnostic(
        "\"1.29\" is not a k3s release", reason: "nodes install one exact release",
        remedy: "write the whole tag",
        at: SourceLocation(file: "cluster.yaml", line: 3, column: 11, length: 6)))
    #expect(
      text == """
        cluster.yaml:3:11: error: "1.29" is not a k3s release
           3 | \tversion: "1.29"
             | \t         ^^^^^^
        why: nodes install one exact release
        fix: write the whole tag
        """)
  }

  @Test(
    "does not quote a source line that has a plaintext credential",
    arguments: [
      ("  token:   hunter", false), ("  etcd-s3-secret-key: 'a b'", false),
      ("web ansible_port=x ansible_password=abc", false), ("proxy: http://a:b@proxy", false),
      ("  token: { secret: k3s.token }", true), ("  token: {secret: k3s.token}", true),
      ("    secret: k3s.token", true), (#"ansible_password: "{{ vault_password }}""#, true),
      ("  token-file: /etc/token", true),
    ])
  func credentialInSource(line: String, isQuoted: Bool) {
    let text = DiagnosticText { _ in QuotableLines(line) }.render(
      Diagnostic("invalid", at: SourceLocation(file: "a.yaml", line: 1, column: 3, length: 1)))
    #expect(isQuoted ? text.contains(line) : text == "a.yaml:1:3: error: invalid")
  }

  @Test("hides a Secret's lines from its data to the end of its document")
  func secretDataInSource() {
    let lines = QuotableLines(
      """
      kind: ConfigMap
      data: { a: b }
      ---
      metadata: { name: db }
      data:
        a: |
      -----BEGIN KEY-----
      kind: Secret
      --- # next
      data: { a: b }
      """)
    #expect((0...11).filter { lines.line($0) != nil } == [1, 2, 3, 4, 9, 10])
  }

  @Test("truncates a long source line around the marker")
  func longLine() {
    let line =
      String(repeating: "a", count: 50_000) + "{{ x }}" + String(repeating: "é", count: 900)
    let text = DiagnosticText { _ in QuotableLines(line) }.render(
      Diagnostic(
        "no variable is named \"x\"",
        at: SourceLocation(file: "a.json", line: 1, column: 50_004, length: 1)))
    let lines = text.split(separator: "\n")
    #expect(lines.count == 3 && lines.allSatisfy { $0.count < 200 })
    let mark = lines[2].dropLast().count
    #expect(lines[2].hasSuffix(" ^") && lines[1].dropFirst(mark).first == "x")
    #expect(lines[1].hasSuffix("é…"))
  }

  @Test(
    "shows diffs of generated files by default, and full contents only with -v")
  func generatedFiles() {
    let fields = [
      FieldChange("/etc/unit", diff: unifiedDiff(from: "", to: "[Unit]\n")),
      FieldChange(
        "/bin/kill.sh", before: "0a1b", after: "2c3d", diff: unifiedDiff(from: "", to: "kill\n")),
      FieldChange("/etc/vip", diff: unifiedDiff(from: "a\n", to: "b\n")),
    ]
    let change = Change(
      address: ResourceAddress(host: "a", kind: "k"), action: .update,
      fields: fields.map(\.markedAsGenerated) + [FieldChange("text", after: "x\ny\n")], reason: "")
    #expect(
      ChangeText(change).details.map(\.text) == [
        "writes unit, kill.sh", "/etc/vip:", "@@ -1 +1 @@", "-a", "+b", "text:", "x", "y",
      ])
    #expect(
      ChangeText(change, generated: .contents).details.map(\.text).prefix(6) == [
        "/etc/unit:", "@@ -0,0 +1 @@", "+[Unit]", "/bin/kill.sh is replaced with:", "@@ -0,0 +1 @@",
        "+kill",
      ])
  }

  @Test("shows a count of newly tracked Kubernetes objects, and lists them only with -v")
  func trackedObjects() {
    let change = Change(
      address: ResourceAddress(host: "a", kind: "k"), action: .update,
      fields: ["Pod a", "Pod b"].map { FieldChange("tracked object", after: $0) }, reason: "")
    #expect(ChangeText(change).details.map(\.text) == ["tracked objects: 2 added"])
    #expect(ChangeText(change, generated: .contents).details.count == 2)
  }

  @Test("a changed field shows its description by default, and its old and new values with -v")
  func notes() {
    let change = Change(
      address: ResourceAddress(host: "a", kind: "k"), action: .update,
      fields: [
        FieldChange("sha256", before: "0a1b", after: "2c3d", note: "changes"),
        FieldChange("server", note: "has no values"),
      ], reason: "")
    #expect(ChangeText(change).details.map(\.text) == ["sha256: changes", "server: has no values"])
    #expect(
      ChangeText(change, generated: .contents).details.map(\.text) == [
        "sha256: 0a1b -> 2c3d", "server: has no values",
      ])
  }

  @Test("the plan prints 'see the error above' or 'below' instead of repeating an error")
  func printedErrors() {
    let why = Diagnostic("cannot connect", remedy: "check the cable")
    var change = Change(address: ResourceAddress(host: "a", kind: "k"), action: .none, reason: "")
    for (status, reference) in [(ChangeStatus.deferred(why), "above"), (.refused(why), "below")] {
      change.status = status
      let plan = Plan(changes: [change], graph: .empty)
      var text = PlanText()
      #expect(text.body(plan).contains("check the cable"))
      if reference == "above" { text.errorsAbove = [why] } else { text.errorsBelow = [why] }
      #expect(text.body(plan).contains("see the error \(reference)"))
      #expect(!text.body(plan).contains("check the cable"))
    }
  }

  @Test("the plan summary has one line for each new Kubernetes object")
  func objects() {
    let changes = ["a", "b"].map {
      Change(
        address: ResourceAddress(.cluster, kind: "namespace", name: $0), action: .create,
        reason: "new")
    }
    let text = PlanText(detail: .summary).body(Plan(changes: changes, graph: .empty))
    #expect(text == "cluster\n  + namespace:a  new\n  + namespace:b  new\n\n")
  }

  @Test("wraps error messages but keeps suggested commands on one line")
  func wrapping() {
    let text = DiagnosticText(style: Style(isColoured: false, width: 30)).render(
      Diagnostic(
        "the host key is unknown, so pass --accept-new-host-keys",
        remedy:
          "check the log of the server first: \(.shell("helix-infra logs master-1 --since 10m"))",
        evidence: .init(
          command: "a long command that is quoted as it is", status: nil, lastLines: [])))
    #expect(
      text == """
        error: the host key is
          unknown, so pass
          --accept-new-host-keys
          ran: a long command that is quoted as it is
        fix: check the log of the
          server first:
          helix-infra logs master-1 --since 10m
        """)
  }

  @Test("escapes all terminal control sequences except helix-infra's colour codes")
  func keepsOnlyColourCodes() {
    let own = Style.coloured.paint("x", .red) + "\n"
    #expect(sanitizedKeepingColours(own) == own)
    #expect(
      sanitizedKeepingColours("a\u{1B}[2J\u{1B}]0;title\u{7}\u{1B}[8m\r\n\tb\u{9B}1m\n")
        == "a\\u{1b}[2J\\u{1b}]0;title\\u{7}\\u{1b}[8m\\u{d}\n\tb\\u{9b}1m\n")
  }

  @Test("control characters from hosts are escaped")
  func terminalEscapes() {
    let text = DiagnosticText().render(
      Diagnostic(
        "x\u{1B}[2Jy", at: .host("a", address: "10.0.0.1"),
        evidence: .init(command: "k3s", status: 1, lastLines: ["\u{7}bell", "second"])))
    #expect(!text.unicodeScalars.contains("\u{1B}"))
    #expect(!text.unicodeScalars.contains("\u{7}"))
    #expect(text.hasPrefix("a (10.0.0.1): error: x\\u{1b}[2Jy\n  ran: k3s     exit 1\n"))
  }
}
