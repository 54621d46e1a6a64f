import Foundation
import HelixModel
import TestSupport
import Testing

/// Tests the failover commands for an ECS target against moto.
///
/// The primary site's host refuses connections, so any attempt to stop that site would fail.
@Suite("failover to ECS", .needsMoto)
struct FailoverServicesTests {
  private let project: FailoverProject
  private let zone: String

  init() throws {
    project = try FailoverProject()
    zone = try project.aws(
      "route53", "create-hosted-zone", "--name", "example.org", "--caller-reference", "one",
      "--query",
      "HostedZone.Id", "--output", "text"
    ).trimmingCharacters(in: .newlines)
    _ = try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/site.yaml")
    try writeTarget(image: "nginx:1.27")
  }

  private func writeTarget(image: String, check: String = #"echo "$HELIX_ADDRESSES" >checked"#)
    throws
  {
    _ = try project.folder.write(
      """
      region: eu-central-1
      targets:
        front:
          platform: ecs
          unisolated-drills: true
          services:
            page: { image: "\(image)", port: 8080, public-port: 80, count: 2, environment: { NOTE: "it's: down" } }
          checks: ['\(check)']
          dns: { zone: \(zone), name: app.example.org, home: [203.0.113.7] }
      """, to: "inventory/aws.yaml")
    try project.writePolicy()
  }

  private func words(_ output: String) -> [String] {
    output.split(whereSeparator: \.isWhitespace).map(String.init).sorted()
  }

  private func tasksAndDNSRecord() throws -> (tasks: [String], record: [String]) {
    (
      words(
        try project.aws(
          "ecs", "describe-services", "--cluster", "helix-home-front", "--services", "page",
          "--query",
          "services[0].desiredCount")),
      words(
        try project.aws(
          "route53", "list-resource-record-sets", "--hosted-zone-id", zone, "--query",
          "ResourceRecordSets[?Type=='A'].ResourceRecords[].Value", "--output", "text"))
    )
  }

  private var helix: HelixCommand { project.helix }

  @Test(
    "keeps ECS tasks running until failback, even if a drill or a stack update is attempted", .long)
  func failover() throws {
    if isLongRun {
      let drill = try helix.require("failover", "drill", "front", "--auto-approve")
      let times: String = drill.output.components(separatedBy: "run health checks").last ?? ""
      #expect(times.contains("total") && !times.contains("stop the services"), "\(drill.all)")
      #expect(try tasksAndDNSRecord() == (["0"], []))
      let status = try helix.require("failover", "status")
      #expect(status.output.contains("drill     last passed"))
      #expect(!status.errors.contains("was interrupted"), "\(status.all)")
    }
    try helix.require("failover", "apply", "front", "--auto-approve")
    let addresses = words(project.folder.text(of: "checked"))
    #expect(try addresses.count == 2 && tasksAndDNSRecord() == (["2"], addresses))
    let group = try project.aws(
      "ecs", "describe-services", "--cluster", "helix-home-front", "--services", "page", "--query",
      "services[0].loadBalancers[0].targetGroupArn", "--output", "text")
    let health = try project.aws(
      "elbv2", "describe-target-health", "--target-group-arn", words(group).joined())
    #expect(health.contains("healthy"), "DNS was switched before the tasks received traffic")

    let refused = try helix("failover", "drill", "front", "--auto-approve")
    try #require(refused.status == 4, "\(refused.all)")
    #expect(refused.errors.contains("may be receiving traffic"))
    try writeTarget(image: "nginx:1.28")
    let applied = try helix("apply", "--auto-approve")
    #expect(applied.all.contains("would scale PageService to 0"), "\(applied.all)")
    #expect(try tasksAndDNSRecord() == (["2"], addresses))
    if isLongRun {
      let repeated = try helix.require("failover", "apply", "front", "--auto-approve")
      #expect(repeated.errors.contains("keep their earlier settings"))
    }

    try project.aws(
      "route53", "change-resource-record-sets", "--hosted-zone-id", zone, "--change-batch",
      """
      {"Changes": [{"Action": "UPSERT", "ResourceRecordSet": {"Name": "app.example.org", "Type": "A", "TTL": 2,
        "ResourceRecords": [{"Value": "\(addresses.first ?? "")"}]}}]}
      """)
    let back = try helix.require("failover", "back", "front", "--auto-approve")
    let phases: [String] = back.errors.components(separatedBy: "\n").filter { $0.hasPrefix("== ") }
    #expect(
      Array(phases.dropFirst()) == [
        "== switch traffic to home", "== wait 2 s for cached DNS answers to expire",
        "== stop the services of front",
      ])
    #expect(try tasksAndDNSRecord() == (["0"], ["203.0.113.7"]))
    #expect(try project.aws("s3", "ls", "s3://backups") == "", "the cluster record was written")
  }

  @Test("a failback without checks keeps the services if the cluster does not respond", .long)
  func deadPrimarySite() throws {
    let settings = project.folder.text(of: "inventory/aws.yaml")
    try project.folder.write(
      settings.replacing("checks:", with: "# checks:"), to: "inventory/aws.yaml")
    try helix.require("failover", "apply", "front", "--auto-approve")
    let back = try helix("failover", "back", "front", "--auto-approve")
    #expect(back.status != 0 && back.errors.contains("add --skip-checks"), "\(back.all)")
    let state = try tasksAndDNSRecord()
    #expect(state.tasks == ["2"] && state.record.count == 2)
  }

  @Test("--skip-checks switches traffic in both directions without running the checks", .long)
  func skipsChecks() throws {
    try helix.require("failover", "apply", "front", "--skip-checks", "--auto-approve")
    #expect(try tasksAndDNSRecord().record.count == 2)
    try helix.require("failover", "back", "front", "--skip-checks", "--auto-approve")
    #expect(try tasksAndDNSRecord() == (["0"], ["203.0.113.7"]))
    #expect(project.folder.text(of: "checked").isEmpty)
  }

  @Test(
    "stops a drill's tasks if a signal interrupts the health checks",
    .long)
  func interruptedDrill() throws {
    try writeTarget(
      image: "nginx:1.27", check: "kill -INT $(cat pid); false")
    let result = try run(
      "/bin/sh",
      ["-c", #"echo $$ >pid; exec "$0" failover drill front --auto-approve"#, helixInfra],
      in: URL(filePath: project.folder.path), environment: project.environment)
    #expect(result.status == 130, "\(result.all)")
    #expect(try tasksAndDNSRecord() == (["0"], []))
  }
}
