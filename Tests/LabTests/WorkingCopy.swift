import Foundation
import TestSupport
import Testing

/// A copy of the released example, as a user's working directory.
final class WorkingCopy {
  let lab: Lab
  let folder = FileManager.default.temporaryDirectory
    .appendingPathComponent("helix-working-copy-\(UUID().uuidString)")
  /// The path of cluster.yaml, relative to `folder`.
  var clusterPath = "inventory/cluster.yaml"
  /// How many of each its inventory names.
  var size = (servers: 3, agents: 4)

  init(_ lab: Lab) throws {
    self.lab = lab
    let copied = try run(exampleScript, ["--released", folder.path, lab.folder.path])
    try #require(copied.status == 0, "\(copied.all)")
    try writeSecret("k3s-token", Lab.token)
    // A minute for the first node of every change would be most of the tests' time.
    try editClusterFile { $0 = "rollout: { watch: 5s }\n" + $0 }
    // Only tests with `Applications` need DNS.
    try editClusterFile { $0 = $0.replacing("disable: [", with: "disable: [coredns, ") }
  }

  /// Starts from a copy of another directory instead of the example.
  init(_ lab: Lab, copying directory: URL) throws {
    self.lab = lab
    try FileManager.default.copyItem(at: directory, to: folder)
  }

  func enableCoreDNS() throws {
    try editClusterFile { $0 = $0.replacing("disable: [coredns, ", with: "disable: [") }
  }

  func writeSecret(_ name: String, _ value: String) throws {
    let path = "secrets/\(name)"
    try write("\(value)\n", to: path)
    try FileManager.default.setAttributes(
      [.posixPermissions: 0o600], ofItemAtPath: folder.appendingPathComponent(path).path)
  }

  deinit { try? FileManager.default.removeItem(at: folder) }

  /// Begins a helix-infra command.
  func begin(_ arguments: String...) throws -> RunningProcess { try begin(arguments) }

  /// Runs any program where the nodes can be reached.
  func reach(_ program: String, _ arguments: [String]) throws -> ProcessResult {
    try begin(program, arguments).finish()
  }

  func begin(_ arguments: [String]) throws -> RunningProcess {
    try begin(helixInfra, arguments)
  }

  func begin(_ program: String, _ arguments: [String]) throws -> RunningProcess {
    let environment = [
      // The stand-in is another file under a release's name.
      "XDG_CACHE_HOME=\(lab.folder.path)/cache",
      // `init` creates an age key there.
      "XDG_CONFIG_HOME=\(lab.folder.path)/config",
      // Ansible shares connections by address, and other labs have the same ones.
      "ANSIBLE_SSH_CONTROL_PATH_DIR=\(folder.path)",
    ]
    return try RunningProcess(
      Lab.script, lab.reaching("/usr/bin/env", environment + [program] + arguments), in: folder)
  }

  /// Runs a helix-infra command to its end.
  func helix(_ arguments: String...) throws -> ProcessResult {
    try begin(arguments).finish()
  }

  /// Forms the cluster of this inventory from bare machines.
  func formCluster() throws {
    try lab.install(hosts)
    try apply()
    try letLastServerLead()
  }

  /// Brings up a cluster that several tests begin with, as if it had just been formed.
  ///
  /// It is formed once; from then on the machines boot from the disks that they had after it.
  func newCluster() throws {
    lab.cluster = ""
    let disks = Lab.all.appending(path: try fingerprint())
    let kubeconfig = folder.appending(path: ".helix-infra/kubeconfig")
    let files = FileManager.default
    // Tests that begin together would all form it, and mix their disks up.
    let lock = open("\(disks.path).lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    defer { close(lock) }
    try #require(flock(lock, LOCK_EX) == 0)
    if files.fileExists(atPath: disks.path) {
      let loaded = try lab.lab("load", disks.path)
      try #require(loaded.status == 0, "\(loaded.all)")
      try files.createDirectory(
        at: kubeconfig.deletingLastPathComponent(), withIntermediateDirectories: true)
      try files.copyItem(at: disks.appending(path: "kubeconfig"), to: kubeconfig)
      // A copy has a mode of its own, which a plan would want to mend.
      try files.setAttributes([.posixPermissions: 0o600], ofItemAtPath: kubeconfig.path)
    } else {
      try lab.install(hosts)
      try apply()
      let saved = try lab.lab("save", disks.path)
      try #require(saved.status == 0, "\(saved.all)")
      try? files.copyItem(at: kubeconfig, to: disks.appending(path: "kubeconfig"))
    }
    for host in hosts { _ = try lab.inside(host, "systemctl is-system-running --wait") }
    try letLastServerLead()
  }

  /// Lets the last server lead etcd, so that the servers have their turns in the order of the inventory.
  func letLastServerLead() throws {
    let script = """
      cd /var/lib/rancher/k3s/server/tls/etcd
      api() {
        curl -fsS --cacert server-ca.crt --cert client.crt --key client.key -d "$2" "https://127.0.0.1:2382/v3/$1"
      }
      last=$(api cluster/member/list '{}' | tr -d ' ' | tr '{' '\\n' |
        sed -n 's/^"ID":"\\([0-9]*\\)","name":"master-\(size.servers)-.*/\\1/p')
      api maintenance/transfer-leadership "{\\"targetID\\":\\"$last\\"}"
      """
    let leads = "curl -fsS http://127.0.0.1:2381/metrics | grep -q '^etcd_server_is_leader 1'"
    // One that has just come back may not be heard yet.
    let isDone = try waited {
      for server in (1..<size.servers).map({ "master-\($0)" }) {
        _ = try lab.inside(server, script)
      }
      return try lab.inside("master-\(size.servers)", leads).status == 0
    }
    #expect(isDone, "master-\(size.servers) does not lead etcd")
  }

  /// Brings up a cluster with two agents; what the test before has left is repaired, not formed anew.
  func cluster(servers: Int = 1) throws {
    try inventory(servers: servers, agents: 2)
    let fingerprint = try fingerprint()
    if lab.cluster == fingerprint, try helix("apply", "--auto-approve").status == 0 { return }
    try newCluster()
    lab.cluster = fingerprint
  }

  var hosts: [String] {
    (1...size.servers).map { "master-\($0)" } + (0..<size.agents).map { "worker-\($0 + 1)" }
  }

  /// Runs a shell command as root on every host, and returns each host's output.
  func onEach(_ command: String) throws -> [String: String] {
    try Dictionary(uniqueKeysWithValues: hosts.map { ($0, try lab.inside($0, command).output) })
  }

  /// Runs a kubectl command that must succeed on the first server, and returns its output.
  @discardableResult
  func kubectl(_ arguments: String) throws -> String {
    let ran = try lab.inside("master-1", "k3s kubectl \(arguments)")
    try #require(ran.status == 0, "\(ran.all)")
    return ran.output
  }

  /// Returns the UID and the pod network of each Node, which change if it is deleted and registers again.
  func nodeIdentities() throws -> String {
    try kubectl("get nodes -o jsonpath='{.items[*].metadata.uid} {.items[*].spec.podCIDR}'")
  }

  /// Where tests ask: most of them do something to the first server.
  var witness: String { size.servers > 1 ? "master-2" : "master-1" }

  /// Names the cluster that this inventory and this build of helix-infra form.
  private func fingerprint() throws -> String {
    let built = try FileManager.default.attributesOfItem(atPath: helixInfra)[.modificationDate]
    let inventory = try run(
      "/bin/sh", ["-c", #"cat inventory/* | sha256sum - | cut -c 1-16"#], in: folder)
    let date = (built as? Date)?.timeIntervalSince1970 ?? 0
    return "\(Int(date))-\(inventory.output.trimmingCharacters(in: .newlines))"
  }

  /// Applies, and requires that it went well.
  func apply() throws {
    let applied = try helix("apply", "--auto-approve")
    try #require(applied.status == 0, "\(applied.all)")
  }

  /// Writes a file below the folder.
  func write(_ text: String, to path: String) throws {
    let file = folder.appendingPathComponent(path)
    try FileManager.default.createDirectory(
      at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
    try Data(text.utf8).write(to: file)
  }

  /// Requires that Python agrees with assertions; `load` reads a JSON file of the folder.
  func check(_ assertions: String) throws {
    let program = """
      import json, jsonschema
      load = lambda name: json.load(open(name))
      \(assertions)
      """
    let checked = try run("python3", ["-c", program], in: folder)
    #expect(checked.status == 0, "\(checked.all)")
  }

  /// Writes the JSON Schema of one of our formats beside what is to be judged by it.
  func writeSchema(_ name: String) throws {
    try write(try helix("schema", name).output, to: "\(name).schema")
  }

  /// Reinstalls a machine, and waits until the cluster has noticed that the old one is gone: a node
  /// that still seems alive under the same name is refused.
  func wipe(_ node: String) throws {
    let wiped = try lab.lab("wipe", node)
    try #require(wiped.status == 0, "\(wiped.all)")
    let isGone = try waited {
      try !nodes().contains { $0.hasPrefix("\(node) ") && $0.contains(" Ready=True") }
    }
    #expect(isGone, "\(node) still seems alive")
  }

  /// What a server's kubectl says of the nodes: name, Ready, voter.
  func nodes(from server: String? = nil) throws -> [String] {
    let path =
      #"{range .items[*]}{.metadata.name}{range .status.conditions[*]}{" "}{.type}={.status}{end}{"\n"}{end}"#
    let ran = try lab.inside(server ?? witness, "k3s kubectl get nodes -o jsonpath='\(path)'")
    return ran.output.split(separator: "\n").map(String.init).sorted()
  }

  /// Requires that every node is Ready and every server a voter.
  func expectAllNodesReady(agents: Int? = nil) throws {
    let nodes = try nodes()
    #expect(nodes.count == size.servers + (agents ?? size.agents), "\(nodes)")
    #expect(nodes.allSatisfy { $0.contains(" Ready=True") }, "\(nodes)")
    #expect(nodes.count { $0.contains("EtcdIsVoter=True") } == size.servers, "\(nodes)")
  }

  /// Requires that a plan has nothing to do.
  func expectNothingToDo() throws {
    let plan = try helix("plan", "--detailed-exitcode")
    #expect(plan.status == 0, "\(plan.all)")
    let hosts = size.servers + size.agents
    #expect(plan.output.hasSuffix("No changes. \(hosts) hosts match.\n"), "\(plan.all)")
  }

  /// The cluster's identity as a node has it on disk.
  func identity(on node: String) throws -> String {
    let path =
      "/var/lib/rancher/k3s/\(node.hasPrefix("master") ? "server/tls" : "agent")/server-ca.crt"
    return try lab.inside(node, "sha256sum < \(path)").output
  }
}
