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
      workingCopy = try WorkingCopy(lab, ExampleOptions(linode: true))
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
      try workingCopy.write("#!/bin/sh\r\necho Büro — >/run/first\r\n", to: "files/first.sh")
      try editLinodeInventory { $0 += "user-data: files/first.sh\n" }
      _ = try runPoolCommand("scale", "burst", "3", "--auto-approve")
      #expect(try nodes == linode.machines.map { "\($0.name) linode://\($0.id)" })
      #expect(linode.machines.map(\.name) == ["burst-1", "burst-2", "burst-3"])
      let first = try lab.shell(
        try linode.node(of: "burst-1"), "[ /run/first -ot /usr/local/bin/k3s ] && cat /run/first")
      #expect(first.output == "Büro —\n", "the user's script did not run first: \(first.all)")
      let rules = try lab.shell(
        try linode.node(of: "burst-1"),
        "systemctl restart k3s-agent && ip rule | grep -c 'to 169.254.169.254 blackhole'")
      #expect(rules.output == "1\n", "pods can read the user data: \(rules.all)")
      let taints = try lab.shell(
        "master-1", "k3s kubectl get node burst-1 -o jsonpath='{.spec.taints[*].key}'")
      #expect(taints.output.contains("helix.example.org/burst"), "\(taints.all)")
      let listed = try runPoolCommand("list")
      try expectInManual(listed.output, as: "pool-list")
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
