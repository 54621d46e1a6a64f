import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("cluster status", .long)
  struct StatusTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.cluster(servers: 3)
    }

    @Test("a healthy cluster is reported as healthy, as text and as valid JSON")
    func healthy() throws {
      let people = try workingCopy.helix("status")
      #expect(people.status == 0, "\(people.all)")
      #expect(people.output.hasPrefix("helix: healthy"), "\(people.all)")
      #expect(
        people.output.contains("3 of 3 members healthy, 1 can restart"), "\(people.all)")
      let told = try workingCopy.helix("status", "--json")
      #expect(told.status == 0, "\(told.all)")
      try workingCopy.write(told.output, to: "status.json")
      try workingCopy.writeSchema("status")
      try workingCopy.check(
        """
        status = load("status.json")
        jsonschema.validate(status, load("status.schema"))
        assert status["healthy"] is True, status["problems"]
        assert status["etcd"]["voters"] == status["etcd"]["well"] == 3
        assert status["etcd"]["leader"] in ("master-1", "master-2", "master-3")
        assert [node["name"] for node in status["nodes"]] == [
          "master-1", "master-2", "master-3", "worker-1", "worker-2"]
        assert all(node["version"] == "\(Lab.release)" for node in status["nodes"])
        """)
    }

    @Test("a server without power is named, and that no other can restart now")
    func serverIsOff() throws {
      try workingCopy.powerOff("master-3")
      let people = try workingCopy.helix("status")
      try lab.lab("start", "master-3")
      #expect(people.status == 1, "\(people.all)")
      #expect(people.output.hasPrefix("helix: unhealthy"), "\(people.all)")
      #expect(
        people.output.contains("2 of 3 members healthy, none can restart"), "\(people.all)")
      #expect(people.all.contains("master-3"), "\(people.all)")
      #expect(people.all.contains("fix: "), "\(people.all)")
      var again = people
      _ = try waited {
        again = try workingCopy.helix("status")
        return again.status == 0
      }
      #expect(again.status == 0, "\(again.all)")
    }

    @Test("a cordoned node and a stopped agent service are reported")
    func nodesApart() throws {
      _ = try lab.inside("master-1", "k3s kubectl cordon worker-1")
      _ = try lab.inside("worker-2", "systemctl stop k3s-agent")
      defer { _ = try? lab.inside("master-1", "k3s kubectl uncordon worker-1") }
      defer { _ = try? lab.inside("worker-2", "systemctl start k3s-agent") }
      let told = try workingCopy.helix("status", "--json")
      #expect(told.status == 1, "\(told.all)")
      try workingCopy.write(told.output, to: "status.json")
      try workingCopy.check(
        """
        nodes = {node["name"]: node for node in load("status.json")["nodes"]}
        assert nodes["worker-1"]["cordoned"] is True, nodes["worker-1"]
        assert nodes["worker-2"]["service"] != "active", nodes["worker-2"]
        errors = [p for p in load("status.json")["problems"] if p["severity"] == "error"]
        assert all("worker-2" in p["summary"] for p in errors), errors
        """)
    }
  }
}
