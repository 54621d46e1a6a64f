import Foundation
import TestSupport
import Testing

@Suite(
  "a task that needs root, but selects another user", .enabled(if: geteuid() == 0, "needs root"))
struct MissingBecomeTests {
  private let project: ShellProject

  init() throws {
    project = try ShellProject()
    try project.scratch.write("localhost ansible_connection=local\n", to: "project/hosts")
    try project.scratch.write(
      """
      - hosts: all
        tasks:
          - copy: { dest: \(project.scratch.file("a")), content: a }
          - sysctl: { name: kernel.panic, value: "4711", sysctl_file: \(project.scratch.file("b")) }
            vars: { ansible_become: true, ansible_become_user: nobody }
      """, to: "project/play.yaml")
  }

  @Test(
    "only the change of that task is refused",
    arguments: [
      ("plan", 4, "the task needs root, but runs as nobody"), ("plan --json", 4, #""refused" : 1"#),
      ("plan -e ansible_become_user=root", 0, "kernel.panic"),
      ("plan --target '*/file:*'", 0, "1 to create"),
      ("drift", 2, "kernel.panic"),
    ] as [(String, Int32, String)])
  func refusal(command: String, status: Int32, text: String) throws {
    try project.expect("helix-infra \(command) -i hosts play.yaml", status, text)
  }
}
