import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@testable import HelixK3s

@Suite("a first server that never served")
struct UnusedServerTests {
  private static let etcd = "etcd/member/snap/db"

  @Test(
    "only a readable datastore without workloads counts as unused",
    arguments: [
      ([etcd: "authRoles /bootstrap/1"], true), (["state.db": "CREATE TABLE kine"], true),
      ([:], false), ([etcd: ""], false),
      ([etcd: "authRoles /registry/serviceaccounts/default/default"], false),
      ([etcd: "authRoles", "etcd/member/wal/0.wal": "/registry/pods/a/b"], false),
      (["state.db": "kine", "state.db-wal": "/registry/pods/a/b"], false),
      ([etcd: "authRoles", "snapshots/daily.zip": "PK"], false),
    ])
  func evidence(files: [String: String], isUnused: Bool) throws {
    let host = try ShellHost()
    for (path, text) in files { try host.write(text, to: "var/lib/rancher/k3s/server/db/\(path)") }
    let script = renderScript(.unusedDatastoreFact(database: "/var/lib/rancher/k3s/server/db"))
    #expect(try host.run(script: script).output == (isUnused ? "unused\n" : ""))
  }

  @Test("follows a link to etcd's directory on another disk")
  func linkedDirectory() throws {
    let host = try ShellHost()
    try host.write("authRoles /registry/pods/a/b", to: "ssd/member/snap/db")
    let script = renderScript(.unusedDatastoreFact(database: "db"))
    #expect(try host.run(script: "mkdir db; ln -s ../ssd db/etcd\n\(script)").output == "")
  }

  @Test("offers to move the data aside only with that evidence", arguments: ["unused\n", ""])
  func refusal(evidence: String) throws {
    var scenario = try K3sScenario(
      "server master-1 stopped-server", "server-config service-cidr 10.64.0.0/12")
    try scenario.setConfig(of: "master-1", adding: "service-cidr: 10.64.0.0/11")
    scenario.answers["master-1/k3s-unused-datastore"] = evidence
    let refusal = try #require(try scenario.plan().refusals.first)
    #expect(refusal.summary.hasPrefix("cannot change service-cidr"))
    #expect(!refusal.summary.contains("running"))
    #expect(refusal.remedy?.text.contains("mv /var/lib/rancher/k3s/server ") == !evidence.isEmpty)
  }
}
