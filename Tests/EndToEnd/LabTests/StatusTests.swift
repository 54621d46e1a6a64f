import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("cluster status", .long)
  struct StatusTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.reuseOrCreateCluster(servers: 3)
    }

    @Test("reports a healthy cluster in both text and JSON")
    func reportsHealthyCluster() throws {
      let text = try workingCopy.helix("status")
      #expect(text.status == 0, "\(text.all)")
      #expect(text.output.hasPrefix("helix: healthy"), "\(text.all)")
      #expect(
        text.output.contains("3 of 3 members healthy, 1 can restart"), "\(text.all)")
      let json = try workingCopy.helix("status", "--json")
      #expect(json.status == 0, "\(json.all)")
      try workingCopy.write(json.output, to: "status.json")
      try workingCopy.writeSchema("status")
      try workingCopy.assertInPython(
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

    @Test("reports that no server can safely restart while one server is powered off")
    func reportsPoweredOffServer() throws {
      try workingCopy.powerOff("master-3")
      let text = try workingCopy.helix("status")
      try lab.control("start", "master-3")
      #expect(text.status == 1, "\(text.all)")
      #expect(text.output.hasPrefix("helix: unhealthy"), "\(text.all)")
      #expect(
        text.output.contains("2 of 3 members healthy, none can restart"), "\(text.all)")
      #expect(text.all.contains("master-3"), "\(text.all)")
      #expect(text.all.contains("fix: "), "\(text.all)")
      var again = text
      _ = try pollBlocking {
        again = try workingCopy.helix("status")
        return again.status == 0
      }
      #expect(again.status == 0, "\(again.all)")
    }

    @Test("a cordoned node and a stopped agent service are reported")
    func cordonedAndStoppedNodes() throws {
      _ = try lab.shell("master-1", "k3s kubectl cordon worker-1")
      _ = try lab.shell("worker-2", "systemctl stop k3s-agent")
      defer { _ = try? lab.shell("master-1", "k3s kubectl uncordon worker-1") }
      defer { _ = try? lab.shell("worker-2", "systemctl start k3s-agent") }
      let json = try workingCopy.helix("status", "--json")
      #expect(json.status == 1, "\(json.all)")
      try workingCopy.write(json.output, to: "status.json")
      try workingCopy.assertInPython(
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
