import Foundation
import TestSupport
import Testing

/// A temporary project directory, copied from the example.
final class WorkingCopy {
  let lab: Lab
  let folder = FileManager.default.temporaryDirectory
    .appendingPathComponent("helix-working-copy-\(UUID().uuidString)")
  /// The path of cluster.yaml, relative to `folder`.
  var clusterPath = "inventory/cluster.yaml"
  /// The numbers of servers and agents in the inventory.
  var size = (servers: 3, agents: 4)
  /// The helix-infra that runs the commands.
  var binary = helixInfra

  init(_ lab: Lab, _ options: ExampleOptions = ExampleOptions()) throws {
    self.lab = lab
    try copyExample(options.arguments + ["--set-up", helixInfra])
    try writeSecret("k3s-token", Lab.token)
    try writeSecret("agent-token", Lab.agentToken)
  }

  /// Starts from the example of version 0.1, which has its secrets in plain files.
  init(releasedIn lab: Lab, endpoint: ExampleOptions.Endpoint? = nil) throws {
    self.lab = lab
    try copyExample(["--released"] + ExampleOptions(endpoint: endpoint).arguments)
    try writeSecret("k3s-token", Lab.token)
  }

  private func copyExample(_ arguments: [String]) throws {
    let copied = try run(exampleScript, arguments + [folder.path, lab.folder.path])
    try #require(copied.status == 0, "\(copied.all)")
    // Shorten the canary watch, because the default of one minute would dominate the test time.
    try editClusterFile { $0 = "rollout: { watch: 5s }\n" + $0 }
    // Disable CoreDNS, because only tests that use `Applications` need DNS.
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

  func setEndpoint(_ endpoint: ExampleOptions.Endpoint) throws {
    try editClusterFile { $0.replace(/(?m)^  endpoint: .*/, with: "  endpoint: \(endpoint.yaml)") }
  }

  /// Stores a secret in the project's SOPS file, or in a plain file if it has none.
  func writeSecret(_ name: String, _ value: String) throws {
    let (encrypted, plain) = ("secrets/cluster.sops.yaml", "secrets/\(name)")
    guard FileManager.default.fileExists(atPath: folder.appending(path: encrypted).path) else {
      try write("\(value)\n", to: plain)
      return try FileManager.default.setAttributes(
        [.posixPermissions: 0o600], ofItemAtPath: folder.appending(path: plain).path)
    }
    let stored = try run(
      helixInfra, ["secrets", "set", encrypted, "[\"\(name)\"]"], in: folder,
      input: value, environment: ["XDG_CONFIG_HOME": "\(lab.folder.path)/config"])
    try #require(stored.status == 0, "\(stored.all)")
  }

  /// Encrypts a file for the operator's key, as the example encrypts its secrets.
  func writeEncrypted(_ text: String, to path: String) throws {
    try write(text, to: path)
    let rules = try String(contentsOf: folder.appending(path: ".sops.yaml"), encoding: .utf8)
    try write(rules.replacing("^secrets/", with: "^(inventory|secrets)/"), to: ".sops.yaml")
    try helix.require("secrets", "encrypt", "-i", path)
  }

  deinit { try? FileManager.default.removeItem(at: folder) }

  /// Runs a program in the lab's network, and waits for it to exit.
  func runInLab(_ program: String, _ arguments: [String]) throws -> ProcessResult {
    try start(program, arguments).finish()
  }

  func start(_ program: String, _ arguments: [String]) throws -> RunningProcess {
    try RunningProcess(Lab.script, labArguments(program) + arguments, in: folder)
  }

  /// Returns the arguments with which the lab's script runs a program.
  private func labArguments(_ program: String) -> [String] {
    let environment = [
      // Use a separate cache, because the k3s stand-in has the same name as the official binary.
      "XDG_CACHE_HOME=\(lab.folder.path)/cache",
      // The operator's age key is in this directory.
      "XDG_CONFIG_HOME=\(lab.folder.path)/config",
      // Use a separate SSH control directory. Ansible reuses connections by address, and all labs have the same
      // addresses.
      "ANSIBLE_SSH_CONTROL_PATH_DIR=\(folder.path)",
    ]
    return lab.runArguments("/usr/bin/env", environment + [program])
  }

  var helix: HelixCommand { helixCommand { _, _ in } }

  /// Returns a command that runs `binary` in the lab's network, and passes each result to `check`.
  func helixCommand(check: @escaping @Sendable ([String], ProcessResult) -> Void) -> HelixCommand {
    HelixCommand([Lab.script] + labArguments(binary), in: folder, check: check)
  }

  /// Forms the cluster of this inventory from bare machines.
  func formCluster() throws {
    try lab.install(hosts)
    try apply()
    try makeLastServerLeader()
  }

  /// Starts a fresh cluster for this inventory.
  ///
  /// The first call provisions the cluster and caches its disks; later calls boot from the cached disks.
  func newCluster() throws {
    lab.reusableCluster = ""
    let disks = Lab.rootFolder.appending(path: try fingerprint())
    let kubeconfig = folder.appending(path: ".helix-infra/kubeconfig")
    let files = FileManager.default
    // Without the lock, concurrent tests would each provision the cluster and overwrite each other's cached disks.
    let lock = open("\(disks.path).lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    defer { close(lock) }
    try #require(flock(lock, LOCK_EX) == 0)
    if files.fileExists(atPath: disks.path) {
      let loaded = try lab.control("load", disks.path)
      try #require(loaded.status == 0, "\(loaded.all)")
      try files.createDirectory(
        at: kubeconfig.deletingLastPathComponent(), withIntermediateDirectories: true)
      try files.copyItem(at: disks.appending(path: "kubeconfig"), to: kubeconfig)
      // Restore the file mode, which is lost in the copy. Otherwise, the next plan would report a change.
      try files.setAttributes([.posixPermissions: 0o600], ofItemAtPath: kubeconfig.path)
    } else {
      try lab.install(hosts)
      try apply()
      let saved = try lab.control("save", disks.path)
      try #require(saved.status == 0, "\(saved.all)")
      try? files.copyItem(at: kubeconfig, to: disks.appending(path: "kubeconfig"))
    }
    for host in hosts { _ = try lab.shell(host, "systemctl is-system-running --wait") }
    try makeLastServerLeader()
  }

  /// Transfers etcd leadership to the last server, so that a rollout restarts the servers in inventory order.
  func makeLastServerLeader() throws {
    let script = """
      cd /var/lib/rancher/k3s/server/tls/etcd
      api() {
        curl -fsS --cacert server-ca.crt --cert client.crt --key client.key -d "$2" "https://127.0.0.1:2382/v3/$1"
      }
      last=$(api cluster/member/list '{}' | tr -d ' ' | tr '{' '\\n' |
        sed -n 's/^"ID":"\\([0-9]*\\)","name":"master-\(size.servers)-.*/\\1/p')
      api maintenance/transfer-leadership "{\\"targetID\\":\\"$last\\"}"
      """
    let leaderCheck = "curl -fsS http://127.0.0.1:2381/metrics | grep -q '^etcd_server_is_leader 1'"
    // Retry, because a server that has just restarted may not be reachable yet.
    let isDone = try pollBlocking {
      for server in (1..<size.servers).map({ "master-\($0)" }) {
        _ = try lab.shell(server, script)
      }
      return try lab.shell("master-\(size.servers)", leaderCheck).status == 0
    }
    #expect(isDone, "master-\(size.servers) is not the etcd leader")
  }

  /// Provides a cluster with two agents, repairing and reusing the previous test's cluster if possible.
  func reuseOrCreateCluster(servers: Int = 1) throws {
    try writeInventory(servers: servers, agents: 2)
    let fingerprint = try fingerprint()
    if lab.reusableCluster == fingerprint, try helix("apply", "--auto-approve").status == 0 {
      return
    }
    try newCluster()
    try waitForReadyNodesAfterBoot()
    try waitForActiveServers()
    lab.reusableCluster = fingerprint
  }

  /// Waits until every kubelet has reported Ready since the boot, because its first report can be NotReady.
  private func waitForReadyNodesAfterBoot() throws {
    let script = #"""
      since=$(date -u +%FT%TZ -d "$(systemctl show -P ExecMainStartTimestamp k3s)")
      k3s kubectl get nodes -o jsonpath='{range .items[*].status.conditions[?(@.type=="Ready")]}{.status} {.lastHeartbeatTime}{"\n"}{end}' |
        awk -v since="$since" '$1 == "True" && $2 >= since' | wc -l
      """#
    let areReady = try pollBlocking {
      try lab.shell("master-1", script).output == "\(hosts.count)\n"
    }
    try #require(areReady)
  }

  var hosts: [String] {
    (1...size.servers).map { "master-\($0)" } + (0..<size.agents).map { "worker-\($0 + 1)" }
  }

  /// Runs a shell command as root on every host, and returns each host's output.
  func runOnAllHosts(_ command: String) throws -> [String: String] {
    try Dictionary(uniqueKeysWithValues: hosts.map { ($0, try lab.shell($0, command).output) })
  }

  /// Runs kubectl on the first server, requires it to succeed, and returns the output.
  @discardableResult
  func kubectl(_ arguments: String) throws -> String {
    let result = try lab.shell("master-1", "k3s kubectl \(arguments)")
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  /// Returns the UID and pod CIDR of each Node.
  ///
  /// These values change if a Node is deleted and registers again.
  func nodeIdentities() throws -> String {
    try kubectl("get nodes -o jsonpath='{.items[*].metadata.uid} {.items[*].spec.podCIDR}'")
  }

  /// The server that tests query by default.
  ///
  /// master-2 is preferred, because most tests disrupt master-1.
  var queryServer: String { size.servers > 1 ? "master-2" : "master-1" }

  /// Returns a cache key for the cluster, derived from the inventory and the build time of helix-infra.
  private func fingerprint() throws -> String {
    let built = try FileManager.default.attributesOfItem(atPath: binary)[.modificationDate]
    let inventory = try run(
      "/bin/sh", ["-c", #"cat inventory/*.yaml playbooks/site.yaml | sha256sum - | cut -c 1-16"#],
      in: folder)
    let date = (built as? Date)?.timeIntervalSince1970 ?? 0
    return "\(Int(date))-\(inventory.output.trimmingCharacters(in: .newlines))"
  }

  /// Runs `apply`, and requires it to succeed.
  func apply() throws {
    try helix.require("apply", "--auto-approve")
  }

  /// Writes a file at a path relative to `folder`.
  func write(_ text: String, to path: String) throws {
    let file = folder.appendingPathComponent(path)
    try FileManager.default.createDirectory(
      at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
    try Data(text.utf8).write(to: file)
  }

  /// Runs Python assertions.
  ///
  /// The assertions can call `load` to read a JSON file from the working copy.
  func assertInPython(_ assertions: String) throws {
    let program = """
      import json, jsonschema
      load = lambda name: json.load(open(name))
      \(assertions)
      """
    let checked = try run("python3", ["-c", program], in: folder)
    #expect(checked.status == 0, "\(checked.all)")
  }

  /// Writes the output of `helix-infra schema NAME` to `NAME.schema`.
  func writeSchema(_ name: String) throws {
    try write(try helix("schema", name).output, to: "\(name).schema")
  }

  /// Reinstalls a machine, and waits until its Node is no longer Ready.
  ///
  /// helix-infra refuses to join a host while a Node of the same name is still Ready.
  func wipe(_ node: String) throws {
    let wiped = try lab.control("wipe", node)
    try #require(wiped.status == 0, "\(wiped.all)")
    let isGone = try pollBlocking {
      try !nodes().contains { $0.hasPrefix("\(node) ") && $0.contains(" Ready=True") }
    }
    #expect(isGone, "\(node) is still Ready")
  }

  /// Returns one line per Node with its name and conditions, such as `Ready=True` and `EtcdIsVoter=True`.
  func nodes(from server: String? = nil) throws -> [String] {
    let path =
      #"{range .items[*]}{.metadata.name}{range .status.conditions[*]}{" "}{.type}={.status}{end}{"\n"}{end}"#
    let result = try lab.shell(server ?? queryServer, "k3s kubectl get nodes -o jsonpath='\(path)'")
    return result.output.split(separator: "\n").map(String.init).sorted()
  }

  /// Expects every node to be Ready and every server to be a voting etcd member.
  func expectAllNodesReady(agents: Int? = nil) throws {
    let nodes = try nodes()
    #expect(nodes.count == size.servers + (agents ?? size.agents), "\(nodes)")
    #expect(nodes.allSatisfy { $0.contains(" Ready=True") }, "\(nodes)")
    #expect(nodes.count { $0.contains("EtcdIsVoter=True") } == size.servers, "\(nodes)")
  }

  func expectEmptyPlan() throws {
    let plan = try helix("plan", "--detailed-exitcode")
    #expect(plan.status == 0, "\(plan.all)")
    let hosts = size.servers + size.agents
    let summary = hosts == 1 ? "1 host matches" : "\(hosts) hosts match"
    #expect(plan.output.hasSuffix("No changes. \(summary).\n"), "\(plan.all)")
  }

  /// Requires that no change in the output of `plan --json` interrupts a host; a failure shows `text`.
  func requireNoInterruption(in json: String, text: String) throws {
    struct Change: Decodable { let disruption: String? }
    struct Plan: Decodable { let changes: [Change] }
    struct Document: Decodable { let plan: Plan }
    let plan = try JSONDecoder().decode(Document.self, from: Data(json.utf8)).plan
    try #require(plan.changes.allSatisfy { $0.disruption == nil }, "\(text)")
  }

  /// Returns the checksum of the server CA certificate on a node, which identifies the cluster.
  func caChecksum(on node: String) throws -> String {
    let path =
      "/var/lib/rancher/k3s/\(node.hasPrefix("master") ? "server/tls" : "agent")/server-ca.crt"
    return try lab.shell(node, "sha256sum < \(path)").output
  }
}
