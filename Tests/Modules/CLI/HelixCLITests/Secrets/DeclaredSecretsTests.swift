import Foundation
import HelixSpec
import TestSupport
import Testing

@testable import HelixInventory

@Suite("declared secrets")
struct DeclaredSecretsTests {
  @Test(
    "creating, changing or removing a secret never leaks it to output or local files",
    .enabled(if: geteuid() == 0, "needs root"))
  func canaries() throws {
    let directory = try ScratchFolder()
    let projects = try ["create", "change", "remove"].map { try CanaryProject($0, in: directory) }
    let script = repository.appending(path: "Tests/Modules/CLI/HelixCLITests/Fixtures/canaries/run")
      .path
    let ran = try unshare([
      "-mnpf", "--mount-proc", "env", "-i", script, helixInfra, directory.path,
    ])
    try #require(ran.status == 0, "\(ran.all)")

    let found = try run(
      "grep", ["-rao", ".\\{0,60\\}kanarie.\\{0,20\\}", directory.file("workstation")])
    #expect(found.output == "" && found.status == 1)
    // Passwords that cluster.yaml has in plain text must not spread to other files either.
    let copies = try run("grep", ["-rl", "klartext", directory.file("workstation")])
    #expect(copies.output == directory.file("workstation/inventory/cluster.yaml") + "\n")

    // Verify that the commands ran and the canaries reached the host. Otherwise the search above proves nothing.
    #expect(!ran.output.contains(" 64\n"), "\(ran.output)")
    let output = { (name: String) in directory.text(of: "workstation/\(name)") }
    for project in projects {
      for command in ["plan", "show", "report", "apply", "history"] {
        #expect(
          ran.output.contains("\(project.phase) \(command) 0\n"),
          "\(output("\(project.phase)-\(command).txt"))")
      }
      let installed = try JSONDecoder().decode(
        [String].self, from: Data(directory.text(of: "\(project.phase)/installed.json").utf8))
      #expect(Set(installed.filter { $0.contains("kanarie") }) == project.valuesOnHost)
    }
    #expect(projects[0].valuesOnHost.count > 20)
    let history = output("cluster-history.txt")
    #expect(history.ranges(of: "--target localhost/k3s-config").count == 3, "\(history)")
    #expect(output("remove-answers.json").contains("--kubelet-arg"))
    #expect(
      output("remove-logs.txt").contains("Running kubelet")
        && output("last.tar").contains("Running kubelet"))
    #expect(
      output("change.plan").contains("-  - ordinary=create")
        && output("remove.plan").contains("-  - ordinary=change"))
  }
}

/// A project with a unique secret in every configuration key and k3s flag that accepts secrets.
private struct CanaryProject {
  /// The stage of the test: creating, changing or removing the secrets.
  let phase: String
  private let directory: ScratchFolder
  private var secrets: [String: String] = [:]
  /// The secrets in config.yaml, registries.yaml, the environment file and `k3s.files`.
  private(set) var valuesOnHost: Set<String> = []

  private var keepsOnlyRequiredSecrets: Bool { phase == "remove" }

  init(_ phase: String, in directory: ScratchFolder) throws {
    (self.phase, self.directory) = (phase, directory)
    let file: [String: Any] = [
      "path": "/etc/rancher/k3s/own", "role": "all", "content": secret("file") ?? "plain",
    ]
    let k3s: [String: Any] = [
      "files": [file],
      "version": "v1.34.10+k3s1", "servers": "all",
      "artifacts": ["mirror": "http://u:klartext@192.0.2.11:8000"],
      "server-config": settings(), "environment": ["ANY": secret("variable") ?? "plain"],
      "registries": RegistriesChecks.sections.mapValues {
        ["docker.io": fillingSecrets($0, "registries") ?? [:]]
      },
    ]
    valuesOnHost = Set(secrets.values)
    let linode: [String: Any] = [
      "region": "eu-central", "image": "linode/debian12",
      "pools": ["any": ["type": "g6-nanode-1", "minimum": 1, "maximum": 1]],
    ]
    let documents: [(String, Schema, Any?)] = [
      ("cluster", ClusterDocument.schema, ["cluster": "test", "k3s": k3s] as [String: Any]),
      ("linode", LinodeDocument.schema, linode), ("aws", AWSDocument.schema, nil),
    ]
    for (name, schema, base) in documents {
      guard let document = fillingSecrets(schema, name, over: base) else { continue }
      let json = try JSONSerialization.data(
        withJSONObject: document, options: [.sortedKeys, .withoutEscapingSlashes])
      try write(String(decoding: json, as: UTF8.self), to: "inventory/\(name).yaml")
    }
    try writePlaybooks()
    for (name, value) in secrets { try write(value, to: "secrets/\(name)") }
    _ = try run("chmod", ["700", directory.file("\(phase)/secrets")])
  }

  private func write(_ text: String, to path: String) throws {
    try directory.write(text, to: "\(phase)/\(path)")
  }

  private func writePlaybooks() throws {
    let content = keepsOnlyRequiredSecrets ? "plain" : "{{ password }}"
    try write("password: kanarie-of-a-task-\(phase)\n", to: "inventory/group_vars/all.sops.yaml")
    try write(
      "all: { hosts: { localhost: { ansible_connection: local, ansible_host: 192.0.2.11 } } }",
      to: "inventory/hosts.yaml")
    try write(
      "- { hosts: all, become: true, roles: [helix.infra.linode_pool] }", to: "playbooks/pools.yaml"
    )
    try write(
      """
      - { hosts: all, become: true, gather_facts: false, tasks: [copy: { dest: /etc/app.conf, content: "\(content)" }] }
      - { hosts: all, become: true, roles: [helix.infra.k3s] }
      """, to: "playbooks/site.yaml")
  }

  /// Declares a secret whose value repeats the canary word, so that partial leaks are also detected.
  private mutating func secret(_ name: String, prefix: String = "", isRequired: Bool = false)
    -> Any?
  {
    guard isRequired || !keepsOnlyRequiredSecrets else { return nil }
    secrets[name] =
      #"\#(prefix)kanarie'kanarie "kanarie@kanarie $kanarie\kanarie #kanarie-\#(phase)-\#(secrets.count)"#
    return ["secret": name]
  }

  private mutating func settings() -> [String: Any] {
    var settings: [String: Any] = [:]
    for flag in K3sFlags.all where flag.secrecy != .never && flag.refusal == nil {
      settings[flag.name] =
        flag.type == .list
        ? [secret(flag.name, prefix: "client-id="), "ordinary=\(phase)"].compactMap(\.self) as [Any]
        : secret(flag.name)
    }
    let plaintext: [Any] = ["url=http://u:klartext@192.0.2.11", "a-password=klartext-\(phase)"]
    settings["etcd-arg"] = (settings["etcd-arg"] as? [Any] ?? []) + plaintext
    return settings
  }

  /// Returns `base` with a secret in every field that accepts secrets.
  ///
  /// Under `registries`, every string field accepts secrets.
  private mutating func fillingSecrets(
    _ schema: Schema, _ path: String, over base: Any? = nil, isRequired: Bool = false
  ) -> Any? {
    switch schema {
    case .secret:
      return secret(
        path, prefix: path.hasSuffix("user-data") ? "#!/bin/sh\n" : "", isRequired: isRequired)
    case .text where path.hasPrefix("registries"): return secret(path)
    case .either(let first, let second):
      return fillingSecrets(first, path, over: base) ?? fillingSecrets(second, path)
    case .list(let inner): return base ?? fillingSecrets(inner, path).map { [$0] }
    case .mapping(let inner):
      return fillingSecrets(.fields([.optional("any", inner, "")]), path, over: base)
    case .fields(let fields):
      var mapping = base as? [String: Any] ?? [:]
      for field in fields {
        mapping[field.key] = fillingSecrets(
          field.schema, "\(path).\(field.key)", over: mapping[field.key],
          isRequired: field.isRequired)
      }
      return mapping.isEmpty ? base : mapping
    default: return base
    }
  }
}
