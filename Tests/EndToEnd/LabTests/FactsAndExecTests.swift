import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("the facts and exec commands", .long)
  struct FactsAndExecTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.reuseOrCreateCluster()
    }

    @Test("the facts command prints valid JSON and reports an unreachable host")
    func facts() throws {
      try lab.control("cut", "worker-2")
      defer { _ = try? lab.control("mend", "worker-2") }
      let json = try workingCopy.helix("facts", "--json")
      #expect(json.status == 1, "\(json.all)")
      #expect(json.errors.contains("worker-2"), "\(json.all)")
      try workingCopy.write(json.output, to: "facts.json")
      try workingCopy.writeSchema("facts")
      try workingCopy.assertInPython(
        """
        facts = load("facts.json")
        jsonschema.validate(facts, load("facts.schema"))
        hosts = facts["hosts"]
        assert "unreachable" in hosts.pop("worker-2")
        assert len(hosts) == 2
        for name, host in hosts.items():
          server = name.startswith("master")
          assert host["hostname"] == name
          assert host["login"] == {"user": "ops", "runsAs": "root", "through": "sudo"}
          assert host["system"]["id"] == "debian"
          assert host["systemd"]["version"].startswith("257")
          assert host["k3s"]["version"] == "\(Lab.release)"
          unit = "k3s" if server else "k3s-agent"
          assert host["k3s"]["services"] == {unit: {"state": "active", "enabled": True}}
          assert host["k3s"].get("etcdHealthy") == (True if server else None)
          assert abs(host["clock"]["offset"]) < 30
        worker = hosts["worker-1"]["network"]
        assert any("10.77.0.21/24" in all for all in worker["interfaces"].values()), worker
        assert len({host["machineID"] for host in hosts.values()}) == 2
        """)
      let text = try workingCopy.helix("facts", "master-1")
      #expect(text.status == 0, "\(text.all)")
      #expect(text.output.hasPrefix("master-1\n  system  "), "\(text.all)")
      #expect(text.output.contains("ops, becomes root with sudo\n"), "\(text.all)")
    }

    @Test("exec runs once on every host as the login user, and exits with the highest status")
    func exec() throws {
      let result = try workingCopy.helix(
        "exec", "worker", "--", "id -un; hostname -I | grep -o 10.77.0.2[0-9]",
        #"; case $(hostname -I) in *10.77.0.22*) echo alas >&2; exit 7;; esac"#)
      #expect(result.status == 7, "\(result.all)")
      #expect(
        result.output.split(separator: "\n").sorted()
          == (1...2).flatMap { ["worker-\($0) | 10.77.0.2\($0)", "worker-\($0) | ops"] },
        "\(result.all)")
      #expect(
        result.errors.hasPrefix("Cluster: helix\nworker-2 | alas\nworker-2 | exit status 7\n"),
        "\(result.all)")
      #expect(result.errors.contains("Exec: 1 done, 1 failed in "), "\(result.all)")
      let root = try workingCopy.helix("exec", "worker-1", "-b", "--", "id", "-un")
      #expect(root.output == "worker-1 | root\n", "\(root.all)")
      let nobody = try workingCopy.helix(
        "exec", "worker-1", "--become-user", "nobody", "--", "id -un")
      #expect(nobody.output == "worker-1 | nobody\n", "\(nobody.all)")
    }

    @Test("piped input reaches every host, and JSON output matches the schema")
    func inputAndJSON() throws {
      try lab.control("cut", "worker-2")
      defer { _ = try? lab.control("mend", "worker-2") }
      let shell =
        #"head -c 3000000 /dev/zero | "$0" exec k3s_cluster --json --stdin -- 'wc -c; exit 2'"#
      let result = try workingCopy.runInLab("/bin/sh", ["-c", shell, helixInfra])
      #expect(result.status == 255, "\(result.all)")
      let lines = result.output.split(separator: "\n").joined(separator: ",")
      try workingCopy.write("[\(lines)]", to: "exec.json")
      try workingCopy.writeSchema("exec")
      try workingCopy.assertInPython(
        """
        hosts = {host["host"]: host for host in load("exec.json")}
        for host in hosts.values(): jsonschema.validate(host, load("exec.schema"))
        assert "unreachable" in hosts.pop("worker-2")
        assert len(hosts) == 2
        assert all(host["stdout"] == "3000000\\n" for host in hosts.values()), hosts
        assert all(host["status"] == 2 for host in hosts.values()), hosts
        """)
    }

    @Test("a password typed once is used for sudo on every host")
    func sudoPassword() throws {
      let sudoers = "/etc/sudoers.d/zz-asks"
      for node in ["worker-1", "worker-2"] {
        let configured = try lab.shell(
          node, "echo ops:s3same | chpasswd && echo 'ops ALL=(ALL) PASSWD: ALL' > \(sudoers)")
        try #require(configured.status == 0, "\(configured.all)")
      }
      defer {
        for node in ["worker-1", "worker-2"] { _ = try? lab.shell(node, "rm -f \(sudoers)") }
      }
      let refused = try workingCopy.helix("exec", "worker-1", "-b", "--", "id -un")
      #expect(refused.status == 255, "\(refused.all)")
      let result = try workingCopy.runInLab(
        "python3",
        ExpectScript.arguments(
          typing: "s3same\n", at: "password: ",
          into: [
            helixInfra, "exec", "--color", "never", "worker-1:worker-2", "-bK", "--",
            "id -un",
          ]))
      #expect(result.output.contains("worker-1 | root"), "\(result.all)")
      #expect(result.output.contains("worker-2 | root"), "\(result.all)")
      #expect(!result.output.contains("s3same"), "\(result.all)")
    }

    @Test("Ctrl-C terminates the remote command")
    func ctrlCStopsRemoteCommand() throws {
      let running = try workingCopy.helix.start("exec", "worker-1", "--", "echo begun; sleep 977")
      defer { _ = try? lab.shell("worker-1", "pkill -f 'sleep 977'") }
      let isRunning = { try lab.shell("worker-1", "pgrep -fx 'sleep 977'").status == 0 }
      #expect(try pollBlocking(until: isRunning), "the command never started")
      kill(try findHelixPID(running.pid), SIGINT)
      #expect(running.finish().status == 130)
      #expect(try pollBlocking { try !isRunning() }, "the command is still running")
    }

    /// Returns the PID of helix-infra, given the PID of the lab's wrapper process.
    private func findHelixPID(_ pid: Int32) throws -> Int32 {
      let name = try String(contentsOfFile: "/proc/\(pid)/comm", encoding: .utf8)
      guard name != "helix-infra\n" else { return pid }
      let children = try String(
        contentsOfFile: "/proc/\(pid)/task/\(pid)/children", encoding: .utf8)
      let child = try #require(children.split(separator: " ").compactMap { Int32($0) }.first)
      return try findHelixPID(child)
    }
  }
}
