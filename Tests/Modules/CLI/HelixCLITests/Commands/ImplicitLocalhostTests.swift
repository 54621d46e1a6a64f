import Foundation
import TestSupport
import Testing

@Suite("the implicit localhost")
struct ImplicitLocalhostTests {
  @Test("has the variables of the group all and of host_vars/localhost")
  func variables() throws {
    let project = try ScratchFolder()
    let content =
      "{{ a | d(0) }} {{ b | d(0) }} {{ c | d(0) }} {{ hostvars.localhost.d | d(0) }} {{ e | d(0) }}"
    let files = [
      "inventory/hosts.yaml": "all: { vars: { a: 1 }, hosts: { other: } }",
      "inventory/group_vars/all.yaml": "{ b: 2, c: 2 }",
      "inventory/host_vars/localhost.yaml": "c: 3",
      "playbooks/group_vars/all.yaml": "d: 4",
      "inventory/group_vars/ungrouped.yaml": "e: 5",
      "playbooks/site.yaml":
        "- { hosts: localhost, tasks: [copy: { dest: \(project.file("new")), content: '\(content)' }] }",
    ]
    for (path, text) in files { try project.write(text, to: path) }
    let plan = try run(helixInfra, ["plan"], in: URL(filePath: project.path)).all
    #expect(plan.contains("1 2 3 4 0") && !plan.contains("does not match"), "\(plan)")
  }
}
