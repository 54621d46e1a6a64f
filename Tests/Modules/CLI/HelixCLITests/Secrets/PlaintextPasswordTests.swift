import Foundation
import HelixModel
import HelixPlan
import HelixSecrets
import TestSupport
import Testing

@testable import HelixApp
@testable import HelixRun

@Suite("plaintext passwords in plans and runs")
struct PlaintextPasswordTests {
  private static let address = ResourceAddress(host: "a", kind: "k3s-config")

  private func plan(_ text: String, undo: String = ":", reason: String = "") throws -> Plan {
    let step = Step(
      StepID(Self.address, "write"), title: "write", host: "a",
      instructions: [.write(FileWrite(path: "/a", content: TemplateText(text)))],
      undo: [.run(script: undo)])
    let change = Change(address: Self.address, action: .update, reason: reason, steps: [step.id])
    return Plan(changes: [change], graph: try StepGraph([step]))
  }

  private func savedAndRead(_ plan: Plan) throws -> SavedPlan {
    let document = try SavedPlan(
      request: PlanRequest(inventory: "inventory", playbooks: []), sources: [:], hosts: [],
      plan: plan,
      key: KeyedFingerprinter(key: SecretValue("k"), secrets: FolderSecretStore(folder: "secrets"))
    ).redactedDocument()
    #expect(!String(decoding: document, as: UTF8.self).contains("canary"))
    return try JSONDecoder().decode(SavedPlan.self, from: document)
  }

  @Test(
    "a saved plan omits the passwords, and gets them back from the current plan",
    arguments: [
      "etcd-s3-proxy: http://u:canary@proxy\nmail: a@b\n",
      #"fetch 'https://CORP\nina:it'\''s@canary@mirror/k3s' "mysql://u:canary2@tcp(db)/k3s""#,
      "etcd-arg:\n  - discovery-password=canary\n  - \"a-secret=a \\\" canary\"\n  - b=http://u:canary@c\n",
    ])
  func roundTrip(text: String) throws {
    let current = try plan(text, undo: text)
    #expect(try savedAndRead(current).restoringPasswords(from: current).plan.graph == current.graph)
  }

  @Test("refuses a saved plan whose step or rollback would get another password")
  func shiftedNumbers() throws {
    let (url, other) = ("http://u:canary@a", "http://u:other@b")
    let current = try plan(url, reason: other)
    let restored = try savedAndRead(plan(url)).restoringPasswords(from: current)
    #expect(restored.differingChanges(now: current) == [Self.address])
    let saved = try savedAndRead(plan("", undo: url))
    let shifted = try plan("", undo: url, reason: other)
    #expect(
      try saved.restoringPasswords(from: shifted).differingChanges(now: shifted) == [Self.address])
  }

  @Test("the titles of a hook omit a password, even if it would be truncated")
  func titles() {
    let line = "curl https://u:canary\(String(repeating: "x", count: 200))@host"
    let hook = Instruction.launch(BackgroundScript(line, script: line, timeout: 1))
    let step = Step(StepID(Self.address, "hook"), title: line, host: "a", instructions: [])
    for title in [step.title, hook.summary, Instruction.run(script: line).summary] {
      #expect(title.hasSuffix("curl https://‹redacted›@host"))
    }
  }

  @Test("a saved plan sends a URL's password to the host, and no output shows it")
  func commands() throws {
    let (fixture, folder) = (try SecretsFixture(), try ScratchFolder())
    let url = "http://u:canary@proxy.invalid"
    // The task must fail, because root would record a managed file in this machine's state directory.
    let reject = try folder.program(
      "#!/bin/sh\ntee \(folder.file("a")) <\"$1\" >&2\nexit 1\n", "reject")
    try fixture.write("localhost ansible_connection=local proxy=\(url)\n", to: "inventory/hosts")
    try fixture.write(
      """
      - hosts: localhost
        gather_facts: false
        tasks:
          - copy: { dest: \(folder.file("b")), content: "{{ proxy }}", validate: "\(reject) %s" }
      """, to: "playbooks/site.yaml")
    let outputs = [
      try fixture.helix(["plan", "--json", "--out", "next.plan"]).all,
      try fixture.text("next.plan"),
      try fixture.helix(["apply", "next.plan", "--auto-approve", "--json"]).all,
      try fixture.helix(["history", "last"]).all,
    ]
    for text in outputs { #expect(text.contains("›@proxy.invalid") && !text.contains("u:canary")) }
    #expect(folder.text(of: "a") == url)
    let given = try fixture.helix(["plan", "--json", "-e", "proxy=\(url)"])
    #expect(given.output.contains(#""credentials""#) && !given.all.contains("u:canary"))
  }

  @Test("the error for an invalid mirror omits its password")
  func invalidMirror() throws {
    let fixture = try SecretsFixture()
    try fixture.write("a\n", to: "inventory/hosts")
    try fixture.write(
      """
      cluster: home
      k3s:
        version: v1.29.1+k3s2
        servers: all
        token: { secret: t }
        artifacts: { mirror: "ftp://u:canary@mirror.invalid" }
      """, to: "inventory/cluster.yaml")
    let errors = try fixture.helix(["inventory"]).errors
    #expect(errors.contains("invalid mirror URL") && !errors.contains("canary"), "\(errors)")
  }
}
