import Foundation
import TestSupport
import Testing

@Suite("targets that cannot take all traffic", .needsMoto)
struct UnusableTargetTests {
  private struct Status: Decodable, Equatable {
    let target: String
    let ready: Bool
    let clusterChecked: Bool?
  }

  private let project: FailoverProject

  init() throws { project = try FailoverProject() }

  private func statuses(in result: ProcessResult) throws -> [Status] {
    try result.output.split(separator: "\n").map {
      try JSONDecoder().decode(Status.self, from: Data($0.utf8))
    }
  }

  private func deploy(_ target: String) throws {
    try project.folder.write(
      "version: 2\nregion: eu-central-1\ntargets: { spare: { \(target) } }",
      to: "inventory/aws.yaml")
    try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/site.yaml")
    try project.writePolicy()
    let result = try project.helix("apply", "--auto-approve")
    try #require(result.status == 0, "\(result.all)")
  }

  @Test(
    "two services on one public port fail the status and a drill, but do not block a failover",
    .long)
  func portConflict() throws {
    let first = "platform: ecs, unisolated-drills: true, services: { api: { image: api, port: 80 }"
    try deploy("\(first), page: { image: page, port: 81, public-port: 80 } }")
    let status = try project.helix("failover", "status")
    #expect(status.status == 1 && status.output.contains("spare: not ready"), "\(status.all)")
    #expect(status.errors.contains("\"public-port: 8080\""), "\(status.all)")
    #expect(try project.helix("failover", "drill", "spare", "--auto-approve").status == 4)
    let plan = try project.helix("failover", "plan", "spare")
    #expect(plan.status == 0 && plan.errors.contains("warning: service page"), "\(plan.all)")
    try deploy("\(first), page: { image: page, port: 81, public-port: 8080 } }")
    let fixed = try project.helix("failover", "status")
    #expect(fixed.status == 0 && fixed.output.contains("spare: ready"), "\(fixed.all)")
  }

  @Test("an eks target without restore is never ready, and fails the status if it is named", .long)
  func withoutRestore() throws {
    try deploy("platform: eks, version: \"1.35\"")
    let all = try project.helix("failover", "status")
    #expect(all.status == 0 && all.output.contains("spare: not configured"), "\(all.all)")
    let listed = try statuses(in: project.helix("failover", "status", "--json"))
    #expect(listed == [Status(target: "spare", ready: false, clusterChecked: nil)])
    let named = try project.helix("failover", "status", "spare")
    #expect(named.status == 1 && named.output.contains("spare: not ready"), "\(named.all)")
  }

  @Test("an eks target is not ready while its Kubernetes API is unreachable", .long)
  func unreachableAPI() throws {
    try deploy(
      "platform: eks, version: '1.35', velero-bucket: backups, restore: { velero: { schedule: daily }, namespaces: [shop] }"
    )
    try project.uploadSnapshot("home", hoursAgo: 0)
    func status(kubectl script: String) throws -> ProcessResult {
      _ = try project.folder.program("#!/bin/sh\n\(script)\n", "bin/kubectl")
      let path = "\(project.folder.file("bin")):\(project.environment["PATH"] ?? "")"
      return try project.helix.with(["PATH": path])("failover", "status")
    }
    let blocked = try status(
      kubectl: "echo 'Unable to connect to the server: i/o timeout' >&2; exit 1")
    #expect(blocked.status == 1 && blocked.output.contains("spare: not ready"), "\(blocked.all)")
    #expect(blocked.errors.contains("not under \"allow\""), "\(blocked.all)")
    let allowed = try status(kubectl: "exit 0")
    #expect(allowed.status == 0 && allowed.output.contains("spare: ready"), "\(allowed.all)")
  }

  @Test("with --json, the status prints one line per target, and its text on stderr", .long)
  func json() throws {
    let result = try project.helix("failover", "status", "--json")
    let listed = try statuses(in: result).sorted { $0.target < $1.target }
    let expected = ["dublin", "frankfurt"].map {
      Status(target: $0, ready: false, clusterChecked: false)
    }
    #expect(result.status == 1 && listed == expected, "\(result.all)")
    #expect(result.errors.contains("dublin: not ready"), "\(result.all)")
  }
}
