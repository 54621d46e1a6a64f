import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixApp
@testable import HelixCLI

@Suite("paths that init writes in an existing repository")
struct AdoptedProjectTests {
  private let addition = "k3s_config:\n  node-name: a\n"

  private func file(in directory: ScratchFolder) throws -> HostVariablesFile {
    try HostVariablesFile(stem: directory.file("10.0.0.11"), addition: addition)
  }

  @Test("creates a new host_vars file, inside the host's directory if that exists")
  func newFile() throws {
    let directory = try ScratchFolder()
    try directory.write("", to: "10.0.0.11.sops.yaml")
    #expect(try file(in: directory) == .new(path: directory.file("10.0.0.11.yaml")))
    try directory.folder("10.0.0.11")
    #expect(try file(in: directory) == .new(path: directory.file("10.0.0.11/helix-infra.yaml")))
  }

  @Test(
    "appends to the existing host_vars file that Ansible loads for the host",
    arguments: ["", ".yml", ".yaml"], ["", "---\n", "# note", "---\na: [1]\nb: |\n  text\n"])
  func existingFile(ending: String, text: String) throws {
    let directory = try ScratchFolder()
    let path = try directory.write(text, to: "10.0.0.11\(ending)")
    #expect(try file(in: directory) == .existing(path: path))
  }

  @Test(
    "refuses to append to a host_vars file if that would corrupt the existing variables",
    arguments: [
      "$ANSIBLE_VAULT;1.1;AES256\n3132\n", "{ a: 1 }\n", "a: 1\n...\n", "  a: 1\n", "a: |\n  text",
    ])
  func unwritableFile(text: String) throws {
    let directory = try ScratchFolder()
    let path = try directory.write(text, to: "10.0.0.11.yml")
    let reason = "it is encrypted, or not a plain YAML block mapping"
    #expect(try file(in: directory) == .unwritable(path: path, reason: reason))
  }

  @Test("refuses to append to a symbolic link, because other hosts may share the file")
  func link() throws {
    let directory = try ScratchFolder()
    let path = directory.file("10.0.0.11.yml")
    try FileManager.default.createSymbolicLink(
      atPath: path, withDestinationPath: try directory.write("a: 1\n", to: "common.yml"))
    let reason = "it is a symbolic link, which other hosts may share"
    #expect(try file(in: directory) == .unwritable(path: path, reason: reason))
  }

  @Test(
    "paths written to cluster.yaml point to the working directory from any inventory depth",
    arguments: [
      (".", ""), ("inventory", ""), ("inventory/my-cluster", "../"), ("./a/b/c", "../../"),
    ])
  func pathPrefix(directory: String, expected: String) {
    #expect(AdoptedProject.pathPrefix(from: directory) == expected)
  }

  @Test("does not fall back to site.yaml if the playbook in cluster.yaml is missing")
  func defaultPlaybook() throws {
    let root = try ScratchFolder()
    try root.write("[master]\nm1 ansible_host=192.0.2.1\n", to: "inventory/home/hosts.ini")
    try root.write(
      """
      cluster: home
      playbook: ../playbooks/helix-home.yaml
      k3s: { version: v1.31.12+k3s1, servers: master, token: { secret: k3s-token } }
      """, to: "inventory/home/cluster.yaml")
    let play = "- { hosts: master, become: true, roles: [helix.infra.k3s] }\n"
    try root.write(play, to: "playbooks/site.yaml")
    let load = {
      try Project.load(
        PlanRequest(inventory: root.file("inventory/home/hosts.ini"), playbooks: []),
        catalogue: .all, reader: DiskSourceReader())
    }
    let missing = #expect(throws: Diagnostics.self) { try load() }
    #expect(missing?.all.first?.summary.contains("helix-home.yaml\" does not exist") == true)
    try root.write(play, to: "playbooks/helix-home.yaml")
    #expect(try load().request.playbooks == [root.file("inventory/../playbooks/helix-home.yaml")])
  }
}
