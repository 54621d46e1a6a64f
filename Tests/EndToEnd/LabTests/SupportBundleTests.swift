import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("support-bundle", .long)
  struct SupportBundleTests {
    /// The prefix of all canary secrets, as plain text and in all three base64 alignments.
    private static let searchStrings: [String] = {
      let canary = Array("canary0f".utf8)
      return ["canary0f"]
        + (0..<3).map { before in
          let text = Data([UInt8](repeating: 0, count: before) + canary).base64EncodedString()
          let end = (before + canary.count) * 8 / 6
          return String(text.prefix(end).dropFirst((before * 8 + 5) / 6))
        }
    }()

    /// A log message that contains the cluster token and other secrets.
    ///
    /// Some secrets are stored only on the workstation, some only on the agent, and some appear only in this message.
    private static let messageWithSecrets = [
      "planted", Lab.token, Lab.agentToken, "canary0f-stored", "canary0f-sops", "canary0f-registry",
      "canary0f-proxy", "canary0f-s3key", "canary0f-old",
      Data("me:canary0f-registry".utf8).base64EncodedString(), "K10ab12::server:canary0f-foreign",
      "postgres://me:canary0f-db@db/k3s", "end",
    ].joined(separator: " ")

    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, ExampleOptions(linode: true))
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
    }

    @Test("the archive contains no secrets, whether the cluster is healthy or two servers are down")
    func redactsSecrets() throws {
      // The machines have just booted, so wait until the cluster is healthy.
      _ = try pollBlocking { try workingCopy.helix("status").status == 0 }
      try plantCanaries()

      let healthy = try createBundle("healthy", lastLine: "Nothing is missing.")
      #expect(
        healthy["status.txt"]?.hasPrefix("helix: healthy") == true, "\(healthy["status.txt"] ?? "")"
      )
      expect("planted ‹secret", in: "events.txt", of: healthy)
      expect("secrets-encryption: true", in: "config/master-2.txt", of: healthy)
      expect("master-3-", in: "etcd-members/master-1.json", of: healthy)

      for server in ["master-2", "master-3"] { _ = try lab.control("kill", server) }
      let outage = try createBundle("outage", lastLine: "Missing: master-2, master-3, ")
      expect("helix: unhealthy", in: "status.txt", of: outage)
      expect("secrets-encryption: true", in: "config/master-1.txt", of: outage)
      for part in ["master-2", "master-3", "events.txt"] {
        expect("# \(part)\n", in: "missing.txt", of: outage)
      }
      // k3s may have exited by now, because it cannot renew its leases.
      if outage["etcd-members/master-1.json"] == nil {
        expect("# etcd-members/master-1.json\n", in: "missing.txt", of: outage)
      }
      for files in [healthy, outage] {
        expect("planted ‹secret", in: "journals/worker-1.log", of: files)
        expect("planted ‹secret", in: "last-run.jsonl", of: files)
        expect("etcd-s3-secret-key: ‹redacted›", in: "config/worker-1.txt", of: files)
        expect("\"hostname\" : \"worker-1\"", in: "facts.json", of: files)
        expect("k3s", in: "journals/master-1.log", of: files)
      }
      expect("planted ‹secret", in: "journals/master-1.log", of: healthy)
    }

    private func plantCanaries() throws {
      try workingCopy.writeSecret("linode-token", "canary0f-stored")
      try workingCopy.writeEncrypted(
        "value: canary0f-sops\n", to: "inventory/group_vars/worker/own.sops.yaml")
      try workingCopy.write(
        #"{"text":"\#(Self.messageWithSecrets)"}"# + "\n",
        to: ".helix-infra/runs/29990101T000000Z-1.jsonl")

      try shell(
        "worker-1",
        """
        mkdir -p /etc/rancher/k3s/config.yaml.d /var/lib/helix-infra
        echo 'etcd-s3-secret-key: canary0f-s3key' >/etc/rancher/k3s/config.yaml.d/s3.yaml
        echo 'configs: { r: { auth: { password: canary0f-registry } } }' >/etc/rancher/k3s/registries.yaml
        echo 'HTTPS_PROXY=http://me:canary0f-proxy@proxy:3128' >>/etc/systemd/system/k3s-agent.service.env
        echo canary0f-old >/var/lib/helix-infra/k3s-tokens
        """)
      for (node, unit) in [("master-1", "k3s"), ("worker-1", "k3s-agent")] {
        // Log from the k3s cgroup, because journald uses the sender's cgroup to assign a message to a unit.
        try shell(
          node,
          """
          group=$(sed -n 's/^0:://p' "/proc/$(systemctl show -p MainPID --value \(unit))/cgroup")
          echo $$ >"/sys/fs/cgroup$group/cgroup.procs"
          echo '\(Self.messageWithSecrets)' | systemd-cat sh -c 'read -r line; echo "$line"; sleep 1'
          journalctl -u \(unit) | grep -q canary0f-foreign
          """)
      }
      try shell(
        "master-1",
        """
        k3s kubectl create -f - <<END
        apiVersion: v1
        kind: Event
        metadata: { name: planted, namespace: default }
        involvedObject: { kind: Pod, name: planted, namespace: default }
        message: "\(Self.messageWithSecrets)"
        END
        """)
    }

    private func shell(_ node: String, _ script: String) throws {
      let result = try lab.shell(node, "set -e\n\(script)")
      try #require(result.status == 0, "\(node): \(result.all)")
    }

    /// Writes and unpacks a bundle, checks that it has no canary, and returns its files.
    private func createBundle(_ name: String, lastLine: String) throws -> [String: String] {
      let result = try workingCopy.helix("support-bundle", "-o", "\(name).tar.gz")
      try #require(result.status == 0, "\(result.all)")
      let scratch = try ScratchFolder()
      let unpacked = try run(
        "/bin/tar",
        ["-xzf", "\(name).tar.gz", "--strip-components=1", "-C", scratch.folder("out")],
        in: workingCopy.folder)
      try #require(unpacked.status == 0, "\(unpacked.all)")
      let files = Dictionary(
        uniqueKeysWithValues: scratch.files(below: "out").map {
          ($0, scratch.text(of: "out/\($0)"))
        })
      #expect(
        result.output.hasPrefix("Wrote \(name).tar.gz. \(lastLine)"),
        "\(result.all)\(files["missing.txt"] ?? "")")
      for (path, text) in files.merging(["output": result.all], uniquingKeysWith: +) {
        let leaks = text.split(separator: "\n").filter { line in
          Self.searchStrings.contains { line.contains($0) }
        }
        #expect(leaks.isEmpty, "\(path): \(leaks)")
      }
      return files
    }

    private func expect(_ text: String, in path: String, of files: [String: String]) {
      let isFound = files[path]?.contains(text) == true
      #expect(isFound, "\(text) is not in \(path): \(files[path]?.suffix(4000) ?? "no such file")")
    }
  }
}
