import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  /// Linodes of the fake API, which boot in the lab with Debian's cloud-init and their user data.
  @Suite("pools of Linodes", .long)
  struct PoolTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy
    private let linode: LabLinode

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 1, agents: 2)
      try workingCopy.newCluster()
      try workingCopy.writeSecret("linode-token", FakeLinode.token)
      linode = try LabLinode(lab)
    }

    private func pool(_ arguments: String..., status: Int32 = 0) throws -> ProcessResult {
      let ran = try workingCopy.begin("/usr/bin/env", linode.environment(arguments)).finish()
      #expect(ran.status == status, "\(ran.all)\n\(linode.log)")
      return ran
    }

    private func configure(_ change: (inout String) -> Void) throws {
      let file = workingCopy.folder.appending(path: "inventory/linode.yaml")
      var text = try String(contentsOf: file, encoding: .utf8)
      change(&text)
      try workingCopy.write(text, to: "inventory/linode.yaml")
    }

    /// The pool's nodes with their provider ids.
    private var nodes: [String] {
      get throws {
        let asked = try lab.inside(
          "master-1",
          "k3s kubectl get nodes -l helix.infra/pool=burst -o jsonpath="
            + #"'{range .items[*]}{.metadata.name} {.spec.providerID}{"\n"}{end}'"#)
        return asked.output.split(separator: "\n").map(String.init).sorted()
      }
    }

    @Test("a pool goes from none to three machines and back to one, and leaves nothing behind")
    func scaled() throws {
      try workingCopy.write("#!/bin/sh\r\ntouch /run/first\r\n", to: "files/first.sh")
      try configure { $0 += "user-data: files/first.sh\n" }
      _ = try pool("scale", "burst", "3", "--auto-approve")
      #expect(try nodes == linode.machines.map { "\($0.name) linode://\($0.id)" })
      #expect(linode.machines.map(\.name) == ["burst-1", "burst-2", "burst-3"])
      let first = try lab.inside(
        try linode.node(of: "burst-1"), "[ /run/first -ot /usr/local/bin/k3s ]")
      #expect(first.status == 0, "the user's part did not run first")
      let rules = try lab.inside(
        try linode.node(of: "burst-1"),
        "systemctl restart k3s-agent && ip rule | grep -c 'to 169.254.169.254 blackhole'")
      #expect(rules.output == "1\n", "pods can read the user data: \(rules.all)")
      let taints = try lab.inside(
        "master-1", "k3s kubectl get node burst-1 -o jsonpath='{.spec.taints[*].key}'")
      #expect(taints.output.contains("helix.example.org/burst"), "\(taints.all)")
      let listed = try pool("list")
      #expect(listed.output.contains("burst: 3 Linodes (min 0, max 5)"), "\(listed.all)")
      #expect(listed.output.contains("0.0225 USD per hour"), "\(listed.all)")
      try workingCopy.writeSchema("pools")
      try workingCopy.write(try pool("list", "--json").output, to: "pools.json")
      try workingCopy.check("jsonschema.validate(load('pools.json'), load('pools.schema'))")
      let status = try workingCopy.helix("status")
      #expect(status.output.contains("burst: 3 of 3 nodes ready (min 0, max 5)"), "\(status.all)")
      let again = try pool("scale", "burst", "3", "--auto-approve")
      #expect(again.output.contains("No changes."), "\(again.all)")

      _ = try pool("scale", "burst", "1", "--auto-approve")
      #expect(linode.machines.map(\.name) == ["burst-1"])
      #expect(try nodes.count == 1)
      let secrets = try lab.inside(
        "master-1", "k3s kubectl -n kube-system get secrets -o name | grep burst-.*node-password")
      #expect(secrets.output == "secret/burst-1.node-password.k3s\n", "\(secrets.all)")

      // Linode lists deleted machines once more, and their names are taken until then.
      _ = try pool("list")
      try configure { $0.replace("pool: burst }", with: "pool: other }") }
      _ = try pool("scale", "burst", "1", "--auto-approve")
      #expect(linode.machines.map(\.name) == ["burst-2"], "it was not replaced")
      #expect(try nodes.count == 1)
    }

    @Test(
      "helix-infra and the API are killed in the middle: no machine is lost, none is doubled")
    func killed() throws {
      let running = try workingCopy.begin(
        "/usr/bin/env", linode.environment(["scale", "burst", "2", "--auto-approve"]))
      #expect(waited { !linode.machines.isEmpty })
      running.signal(SIGKILL)
      _ = running.finish()
      try linode.restart()
      // The answer to the next creation is lost as well.
      try linode.plan("POST linode/instances lost")
      _ = try pool("scale", "burst", "2", "--auto-approve")
      #expect(linode.machines.map(\.name) == ["burst-1", "burst-2"])
      let joined = try lab.inside(
        "master-1",
        "for try in $(seq 60); do k3s kubectl get node burst-1 && exit; sleep 1; done; exit 1")
      #expect(joined.status == 0, "\(joined.all)\n\(linode.log)")
      _ = try pool("scale", "burst", "0", "--auto-approve")
      #expect(linode.machines.isEmpty)
      #expect(try nodes.isEmpty)
    }
  }
}

/// The fake API where a lab's hosts are reached, with the lab's spare nodes for hardware.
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
  private var running: RunningProcess?

  init(_ lab: Lab) throws {
    self.lab = lab
    state = lab.folder.appending(path: "linode")
    for folder in [state, lab.folder.appending(path: "cloud")] {
      try? FileManager.default.removeItem(at: folder)
    }
    try start()
  }

  private func start() throws {
    let tools = repository.appending(path: "Tests/LinodeAPI")
    let words =
      [
        "LAB_FOLDER=\(lab.folder.path)", "LAB_NAME=\(lab.name)",
        "LAB_SPARE=worker-3 worker-4 master-4 master-5",
        tools.appending(path: "fake-linode").path, state.path, "--address", Self.address, "--port",
        "\(Self.port)", "--machines",
        repository.appending(path: "Tests/Lab/programs/cloud-machine").path,
      ]
    running = try RunningProcess(Lab.script, lab.reaching("/usr/bin/env", words))
    let state = state.path
    #expect(waited { FileManager.default.fileExists(atPath: state) })
  }

  /// Ends it without a word, and starts it again with what it knew.
  func restart() throws {
    running?.signal(SIGKILL)
    _ = running?.finish()
    try start()
  }

  func plan(_ fault: String) throws {
    try Data("\(fault)\n".utf8).write(to: state.appending(path: "faults"))
  }

  /// The words behind `env` that run a `pool` command with this API.
  func environment(_ arguments: [String]) -> [String] {
    ["LINODE_URL=\(Self.url)", helixInfra, "pool"] + arguments
  }

  /// The machines that the account pays for, in order.
  var machines: [Machine] {
    struct State: Decodable { let instances: [String: Machine] }
    let data = FileManager.default.contents(atPath: state.appending(path: "state.json").path)
    let state = data.flatMap { try? JSONDecoder().decode(State.self, from: $0) }
    return (state?.instances.values).map { $0.sorted { $0.id < $1.id } } ?? []
  }

  /// What became of the machines, for failed tests.
  var log: String {
    (try? String(contentsOf: state.appending(path: "commands"), encoding: .utf8)) ?? ""
  }

  /// The lab's node that is the hardware of a machine.
  func node(of name: String) throws -> String {
    let machine = try #require(machines.first { $0.name == name })
    return try #require(hardware.first { $0.value == machine.id }).key
  }

  /// Nodes that are machines, with their ids; one that is being deleted stays for a moment.
  private var hardware: [String: Int] {
    let slots = lab.folder.appending(path: "cloud")
    let nodes = (try? FileManager.default.contentsOfDirectory(atPath: slots.path)) ?? []
    let ids = nodes.compactMap { node -> (String, Int)? in
      let id = try? String(contentsOf: slots.appending(path: "\(node)/id"), encoding: .utf8)
      return id.flatMap { Int($0.trimmingCharacters(in: .newlines)) }.map { (node, $0) }
    }
    return Dictionary(ids) { first, _ in first }
  }

  deinit {
    // Else a node would lose its power while the next test uses it.
    let known = Set(machines.map(\.id))
    _ = waited { known.isSuperset(of: hardware.values) }
    running?.signal(SIGKILL)
    _ = running?.finish()
  }
}
