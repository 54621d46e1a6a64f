import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("facts and exec", .long)
  struct AskingTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.cluster()
    }

    @Test("every host reports its facts, matching the schema, and an unreachable one is named")
    func facts() throws {
      try lab.lab("cut", "worker-2")
      defer { _ = try? lab.lab("mend", "worker-2") }
      let told = try workingCopy.helix("facts", "--json")
      #expect(told.status == 1, "\(told.all)")
      #expect(told.errors.contains("worker-2"), "\(told.all)")
      try workingCopy.write(told.output, to: "facts.json")
      try workingCopy.writeSchema("facts")
      try workingCopy.check(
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
      let people = try workingCopy.helix("facts", "master-1")
      #expect(people.status == 0, "\(people.all)")
      #expect(people.output.hasPrefix("master-1\n  system  "), "\(people.all)")
      #expect(people.output.contains("ops, becomes root with sudo\n"), "\(people.all)")
    }

    @Test("a command runs once on every host, as the login user, and the highest status counts")
    func exec() throws {
      let ran = try workingCopy.helix(
        "exec", "worker", "--", "id -un; hostname -I | grep -o 10.77.0.2[0-9]",
        #"; case $(hostname -I) in *10.77.0.22*) echo alas >&2; exit 7;; esac"#)
      #expect(ran.status == 7, "\(ran.all)")
      #expect(
        ran.output.split(separator: "\n").sorted()
          == (1...2).flatMap { ["worker-\($0) | 10.77.0.2\($0)", "worker-\($0) | ops"] },
        "\(ran.all)")
      #expect(ran.errors.hasPrefix("worker-2 | alas\nworker-2 | exit status 7\n"), "\(ran.all)")
      #expect(ran.errors.contains("Exec: 1 done, 1 failed in "), "\(ran.all)")
      let root = try workingCopy.helix("exec", "worker-1", "-b", "--", "id", "-un")
      #expect(root.output == "worker-1 | root\n", "\(root.all)")
      let nobody = try workingCopy.helix(
        "exec", "worker-1", "--become-user", "nobody", "--", "id -un")
      #expect(nobody.output == "worker-1 | nobody\n", "\(nobody.all)")
    }

    @Test("piped input reaches every host, and JSON output matches the schema")
    func inputAndJSON() throws {
      try lab.lab("cut", "worker-2")
      defer { _ = try? lab.lab("mend", "worker-2") }
      let shell =
        #"head -c 3000000 /dev/zero | "$0" exec k3s_cluster --json --stdin -- 'wc -c; exit 2'"#
      let ran = try workingCopy.reach("/bin/sh", ["-c", shell, helixInfra])
      #expect(ran.status == 255, "\(ran.all)")
      let lines = ran.output.split(separator: "\n").joined(separator: ",")
      try workingCopy.write("[\(lines)]", to: "exec.json")
      try workingCopy.writeSchema("exec")
      try workingCopy.check(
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
        let asks = try lab.inside(
          node, "echo ops:s3same | chpasswd && echo 'ops ALL=(ALL) PASSWD: ALL' > \(sudoers)")
        try #require(asks.status == 0, "\(asks.all)")
      }
      defer {
        for node in ["worker-1", "worker-2"] { _ = try? lab.inside(node, "rm -f \(sudoers)") }
      }
      let refused = try workingCopy.helix("exec", "worker-1", "-b", "--", "id -un")
      #expect(refused.status == 255, "\(refused.all)")
      let ran = try workingCopy.reach(
        "python3",
        ExpectScript.arguments(
          typing: "s3same\n", at: "password: ",
          into: [
            helixInfra, "exec", "--color", "never", "worker-1:worker-2", "-bK", "--",
            "id -un",
          ]))
      #expect(ran.output.contains("worker-1 | root"), "\(ran.all)")
      #expect(ran.output.contains("worker-2 | root"), "\(ran.all)")
      #expect(!ran.output.contains("s3same"), "\(ran.all)")
    }

    @Test("Ctrl-C ends the command where it still runs")
    func interrupted() throws {
      let running = try workingCopy.begin("exec", "worker-1", "--", "echo begun; sleep 977")
      defer { _ = try? lab.inside("worker-1", "pkill -f 'sleep 977'") }
      let runs = { try lab.inside("worker-1", "pgrep -fx 'sleep 977'").status == 0 }
      #expect(try waited(until: runs), "the command never began")
      kill(try helixUnder(running.pid), SIGINT)
      #expect(running.finish().status == 130)
      #expect(try waited { try !runs() }, "it goes on")
    }

    /// The process of helix-infra itself below the lab's wrappers.
    private func helixUnder(_ pid: Int32) throws -> Int32 {
      let name = try String(contentsOfFile: "/proc/\(pid)/comm", encoding: .utf8)
      guard name != "helix-infra\n" else { return pid }
      let children = try String(
        contentsOfFile: "/proc/\(pid)/task/\(pid)/children", encoding: .utf8)
      let child = try #require(children.split(separator: " ").compactMap { Int32($0) }.first)
      return try helixUnder(child)
    }
  }
}
