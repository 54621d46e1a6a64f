import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Tests pools against a fake Linode API.
  ///
  /// Instances boot in the lab, where Debian's cloud-init runs their user data.
  @Suite("pools of Linodes", .long)
  struct PoolTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy
    private let linode: LabLinode

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 2)
      try workingCopy.newCluster()
      try workingCopy.writeSecret("linode-token", FakeLinode.token)
      linode = try LabLinode(lab)
    }

    private func runPoolCommand(_ arguments: String..., status: Int32 = 0) throws -> ProcessResult {
      let result = try workingCopy.start("/usr/bin/env", linode.poolCommand(arguments)).finish()
      #expect(result.status == status, "\(result.all)\n\(linode.log)")
      return result
    }

    private func editLinodeInventory(_ change: (inout String) -> Void) throws {
      let file = workingCopy.folder.appending(path: "inventory/linode.yaml")
      var text = try String(contentsOf: file, encoding: .utf8)
      change(&text)
      try workingCopy.write(text, to: "inventory/linode.yaml")
    }

    /// The pool's nodes with their provider ids.
    private var nodes: [String] {
      get throws {
        let result = try lab.shell(
          "master-1",
          "k3s kubectl get nodes -l helix.infra/pool=burst -o jsonpath="
            + #"'{range .items[*]}{.metadata.name} {.spec.providerID}{"\n"}{end}'"#)
        return result.output.split(separator: "\n").map(String.init).sorted()
      }
    }

    @Test(
      "scales a pool from zero to three instances and down to one, and cleans up the removed nodes")
    func scalesUpAndDown() throws {
      try workingCopy.write("#!/bin/sh\r\ntouch /run/first\r\n", to: "files/first.sh")
      try editLinodeInventory { $0 += "user-data: files/first.sh\n" }
      _ = try runPoolCommand("scale", "burst", "3", "--auto-approve")
      #expect(try nodes == linode.machines.map { "\($0.name) linode://\($0.id)" })
      #expect(linode.machines.map(\.name) == ["burst-1", "burst-2", "burst-3"])
      let first = try lab.shell(
        try linode.node(of: "burst-1"), "[ /run/first -ot /usr/local/bin/k3s ]")
      #expect(first.status == 0, "the user's script did not run first")
      let rules = try lab.shell(
        try linode.node(of: "burst-1"),
        "systemctl restart k3s-agent && ip rule | grep -c 'to 169.254.169.254 blackhole'")
      #expect(rules.output == "1\n", "pods can read the user data: \(rules.all)")
      let taints = try lab.shell(
        "master-1", "k3s kubectl get node burst-1 -o jsonpath='{.spec.taints[*].key}'")
      #expect(taints.output.contains("helix.example.org/burst"), "\(taints.all)")
      let listed = try runPoolCommand("list")
      #expect(listed.output.contains("burst: 3 Linodes (min 0, max 5)"), "\(listed.all)")
      #expect(listed.output.contains("0.0225 USD per hour"), "\(listed.all)")
      try workingCopy.writeSchema("pools")
      try workingCopy.write(try runPoolCommand("list", "--json").output, to: "pools.json")
      try workingCopy.assertInPython(
        "jsonschema.validate(load('pools.json'), load('pools.schema'))")
      // After the restart above, the kubelet can report its node as not ready for a moment.
      var status = try workingCopy.helix("status")
      _ = try pollBlocking {
        status = try workingCopy.helix("status")
        return status.output.contains("burst: 3 of 3")
      }
      #expect(status.output.contains("burst: 3 of 3 nodes ready (min 0, max 5)"), "\(status.all)")
      let again = try runPoolCommand("scale", "burst", "3", "--auto-approve")
      #expect(again.output.contains("No changes."), "\(again.all)")

      _ = try runPoolCommand("scale", "burst", "1", "--auto-approve")
      #expect(linode.machines.map(\.name) == ["burst-1"])
      #expect(try nodes.count == 1)
      let secrets = try lab.shell(
        "master-1", "k3s kubectl -n kube-system get secrets -o name | grep burst-.*node-password")
      #expect(secrets.output == "secret/burst-1.node-password.k3s\n", "\(secrets.all)")

      // List the instances once to complete the deletion. The API returns a deleted instance one more time, and its
      // name cannot be reused until then.
      _ = try runPoolCommand("list")
      try editLinodeInventory { $0.replace("pool: burst }", with: "pool: other }") }
      _ = try runPoolCommand("scale", "burst", "1", "--auto-approve")
      #expect(linode.machines.map(\.name) == ["burst-2"], "the instance was not replaced")
      #expect(try nodes.count == 1)
    }

    @Test(
      "resumes interrupted scaling without leaking or duplicating instances"
    )
    func killedWhileScaling() throws {
      let running = try workingCopy.start(
        "/usr/bin/env", linode.poolCommand(["scale", "burst", "2", "--auto-approve"]))
      #expect(pollBlocking { !linode.machines.isEmpty })
      running.signal(SIGKILL)
      _ = running.finish()
      try linode.restart()
      // Also drop the response to the next create request.
      try linode.injectFault("POST linode/instances lost")
      _ = try runPoolCommand("scale", "burst", "2", "--auto-approve")
      #expect(linode.machines.map(\.name) == ["burst-1", "burst-2"])
      let joined = try lab.shell(
        "master-1",
        "for try in $(seq 60); do k3s kubectl get node burst-1 && exit; sleep 1; done; exit 1")
      #expect(joined.status == 0, "\(joined.all)\n\(linode.log)")
      _ = try runPoolCommand("scale", "burst", "0", "--auto-approve")
      #expect(linode.machines.isEmpty)
      #expect(try nodes.isEmpty)
    }
  }
}

/// The fake Linode API, which runs in the lab's network and boots instances on spare lab nodes.
final class LabLinode {
  struct Machine: Decodable {
    let id: Int
    let label: String
    var name: String { label }
  }

  private static let address = "10.77.0.1"
  private static let port = 8001
  static let url: String = "http://\(address):\(port)"

  private let lab: Lab
  private let state: URL
  private var serverProcess: RunningProcess?

  init(_ lab: Lab) throws {
    self.lab = lab
    state = lab.folder.appending(path: "linode")
    for folder in [state, lab.folder.appending(path: "cloud")] {
      try? FileManager.default.removeItem(at: folder)
    }
    try start()
  }

  private func start() throws {
    let tools = repository.appending(path: "Tests/Support/Doubles/LinodeAPI")
    let arguments =
      [
        "LAB_FOLDER=\(lab.folder.path)", "LAB_NAME=\(lab.name)",
        "LAB_SPARE=worker-3 worker-4 master-4 master-5",
        tools.appending(path: "fake-linode").path, state.path, "--address", Self.address, "--port",
        "\(Self.port)", "--machines",
        repository.appending(path: "Tests/Lab/programs/cloud-machine").path,
      ]
    serverProcess = try RunningProcess(Lab.script, lab.runArguments("/usr/bin/env", arguments))
    let state = state.path
    #expect(pollBlocking { FileManager.default.fileExists(atPath: state) })
  }

  /// Kills the API server and restarts it with its saved state.
  func restart() throws {
    serverProcess?.signal(SIGKILL)
    _ = serverProcess?.finish()
    try start()
  }

  func injectFault(_ fault: String) throws {
    try Data("\(fault)\n".utf8).write(to: state.appending(path: "faults"))
  }

  /// Returns the arguments for `env` that run a `pool` command against this API.
  func poolCommand(_ arguments: [String]) -> [String] {
    ["LINODE_URL=\(Self.url)", helixInfra, "pool"] + arguments
  }

  /// The account's instances, sorted by ID.
  var machines: [Machine] {
    struct State: Decodable { let instances: [String: Machine] }
    let data = FileManager.default.contents(atPath: state.appending(path: "state.json").path)
    let state = data.flatMap { try? JSONDecoder().decode(State.self, from: $0) }
    return (state?.instances.values).map { $0.sorted { $0.id < $1.id } } ?? []
  }

  /// The log of instance operations, for failure messages.
  var log: String {
    (try? String(contentsOf: state.appending(path: "commands"), encoding: .utf8)) ?? ""
  }

  /// Returns the lab node that runs the named instance.
  func node(of name: String) throws -> String {
    let machine = try #require(machines.first { $0.name == name })
    return try #require(instanceIDsByNode.first { $0.value == machine.id }).key
  }

  /// The instance ID of each lab node in use, including instances that are still being deleted.
  private var instanceIDsByNode: [String: Int] {
    let slots = lab.folder.appending(path: "cloud")
    let nodes = (try? FileManager.default.contentsOfDirectory(atPath: slots.path)) ?? []
    let ids = nodes.compactMap { node -> (String, Int)? in
      let id = try? String(contentsOf: slots.appending(path: "\(node)/id"), encoding: .utf8)
      return id.flatMap { Int($0.trimmingCharacters(in: .newlines)) }.map { (node, $0) }
    }
    return Dictionary(ids) { first, _ in first }
  }

  deinit {
    // Wait for pending deletions, which would otherwise power off a node during the next test.
    let known = Set(machines.map(\.id))
    _ = pollBlocking { known.isSuperset(of: instanceIDsByNode.values) }
    serverProcess?.signal(SIGKILL)
    _ = serverProcess?.finish()
  }
}
