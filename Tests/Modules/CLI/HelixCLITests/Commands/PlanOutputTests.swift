import TestSupport
import Testing

@Suite("the files that plan writes")
struct PlanOutputTests {
  @Test("replaces its earlier output, but not a playbook", arguments: ["--out", "--keep-answers"])
  func keepsPlaybook(option: String) throws {
    let fixture = try SecretsFixture()
    let play = "- { hosts: all, tasks: [file: { path: /nonexistent-helix, state: absent }] }"
    try fixture.write("localhost ansible_connection=local\n", to: "inventory/hosts")
    try fixture.write(play, to: "playbooks/site.yaml")
    for _ in 1...2 { #expect(try fixture.helix(["plan", option, "out.yaml"]).status == 0) }
    #expect(try fixture.helix(["plan", option, "playbooks/site.yaml"]).status == 64)
    #expect(try fixture.text("playbooks/site.yaml") == play)
  }
}
