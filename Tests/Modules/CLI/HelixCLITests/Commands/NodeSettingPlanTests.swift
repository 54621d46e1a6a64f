import Foundation
import TestSupport
import Testing

@Suite("settings in the form that k3s parses", .enabled(if: geteuid() == 0, "needs root"))
struct NodeSettingPlanTests {
  private let project: LocalHostProject

  init() throws { project = try LocalHostProject() }

  @Test(
    "a new cluster is refused a token that only joins one",
    arguments: ["abcdef.0123456789abcdef", "K10aa::server:b"])
  func tokenFormat(token: String) throws {
    try project.folder.write(token + "\n", to: "secrets/k3s-token")
    try project.expect(4, "cannot be the token of a new cluster", from: "plan")
  }

  @Test("a list of addresses is written without spaces")
  func spaces() throws {
    try project.declare("home", "  server-config: { tls-san: 'a.example, b.example' }")
    try project.expect(0, "a.example,b.example", from: "plan", "-v")
  }

  @Test(
    "dual-stack is refused on a node without an IPv6 address",
    arguments: ["", ", node-ip: 192.0.2.11"])
  func missingFamily(nodeIP: String) throws {
    try project.declare(
      "home",
      "  server-config: { cluster-cidr: '10.42.0.0/16,fd00:42::/56', service-cidr: '10.43.0.0/16,fd00:43::/112'\(nodeIP) }"
    )
    try project.expect(4, "no IPv6 address", from: "plan")
  }

  @Test(
    "only a task that configures the network may add a missing address",
    arguments: [("/etc/sysctl.d/kubernetes.conf", 4), ("/etc/netplan/a.yaml", 0)]
      as [(String, Int32)])
  func networkTask(path: String, status: Int32) throws {
    try project.declare("home", "  server-config: { node-ip: 192.0.2.99 }")
    try project.folder.write(
      """
      - { hosts: all, become: true, tasks: [{ copy: { dest: \(path), content: a } }] }
      - { hosts: all, become: true, roles: [helix.infra.k3s] }
      """.replacing(
        "tasks: [",
        with:
          "tasks: [{ file: { path: \(URL(filePath: path).deletingLastPathComponent().path), state: directory } }, "
      ),
      to: "playbooks/site.yaml")
    try project.expect(status, "is not an address", from: "plan")
  }

  @Test("a personal age key is not uploaded")
  func personalKey() throws {
    try project.declare(
      "home", "secrets: { bootstrap: { namespace: flux-system, name: sops-age } }")
    let key = try project.helix.require("secrets", "keygen", "-o", ".config/sops/age/keys.txt")
      .output
    try project.folder.write("creation_rules: [{ age: \(key) }]", to: ".sops.yaml")
    try project.folder.write(
      "- { hosts: all, become: true, roles: [helix.infra.k3s, helix.infra.sops_age] }",
      to: "playbooks/site.yaml")
    try project.expect(0, "the cluster has no age key of its own", from: "plan")
  }
}
