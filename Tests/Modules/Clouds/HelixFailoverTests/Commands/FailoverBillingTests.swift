import Foundation
@testable import HelixFailover
import TestSupport
import Testing

@Suite("billed resources of failover targets", .needsMoto, .long)
struct FailoverBillingTests {
  private struct Status: Decodable {
    let billed: [[String: String]]
  }

  private let project: FailoverProject

  init() throws {
    project = try FailoverProject()
    try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/site.yaml")
  }

  private func billed(_ target: String) throws -> [[String: String]] {
    let result = try project.helix("failover", "status", target, "--json")
    return try JSONDecoder().decode(Status.self, from: Data(result.output.utf8)).billed
  }

  @Test("the plan and the status name what an idle stack costs, and extended support only warns")
  func idleStacks() throws {
    try project.folder.write(
      project.folder.text(of: "inventory/aws.yaml") + """

          warm: { platform: eks, version: "1.33" }
          front: { platform: ecs, services: { page: { image: a, port: 80 } } }
        """, to: "inventory/aws.yaml")
    try project.writePolicy()
    #expect(try billed("warm").isEmpty)
    let result = try project.helix("apply", "--auto-approve")
    try #require(result.status == 0, "\(result.all)")
    let lines = result.output.components(separatedBy: "\n").filter {
      $0.contains("billed while idle")
    }
    for text in [
      "nothing", "1 EKS control plane", "1 Network Load Balancer, 2 public IPv4 addresses",
    ] {
      #expect(lines.contains { $0.contains(text) }, "\(result.all)")
    }
    #expect(lines.contains { $0.hasSuffix("  billed while idle: nothing") }, "\(result.all)")
    #expect(result.all.contains("out of standard support"), "\(result.all)")
    #expect(try billed("warm") == [["title": "the stack: 1 EKS control plane"]])
  }

  @Test("the status offers to delete a killed drill's instances, but never those of a failover")
  func killedDrill() throws {
    try startInstance()
    try project.write { $0.destination = "dublin" }
    try stopInstance()
    #expect(try billed("dublin") == [["title": "1 instance with its disk"]])

    try project.write { $0.drill = "dublin" }
    let text = try project.helix("failover", "status", "dublin").output
    #expect(text.contains("- an unfinished drill: 1 instance"), "\(text)")
    let listed = try billed("dublin")
    let command = try #require(listed.first?["deleteCommand"])
    #expect(try run("/bin/sh", ["-c", command], environment: project.environment).status == 0)
    #expect(try billed("dublin").isEmpty)
  }

  @Test("the status lists the running instances of a drill that was killed before its first login")
  func killedBeforeLogin() throws {
    try startInstance()
    let id = try project.aws(
      "autoscaling", "describe-auto-scaling-instances", "--output", "text", "--query",
      "AutoScalingInstances[].InstanceId"
    ).trimmingCharacters(in: .newlines)
    try project.aws("ec2", "wait", "instance-running", "--instance-ids", id)
    // The instance has no node name or host key, and the killed run still holds the record.
    try project.write {
      $0.beginDrill(at: "dublin")
      $0.run = .named("killed")
    }
    let listed = try billed("dublin")
    #expect(listed.map { $0["title"] } == ["an unfinished drill: 1 instance with its disk"])
    let command = try #require(listed.first?["deleteCommand"])
    #expect(try run("/bin/sh", ["-c", command], environment: project.environment).status == 0)
    #expect(try billed("dublin").isEmpty)
  }

  @Test("the outline of a failback that skips the checks keeps all disks without snapshots")
  func keptDisks() throws {
    try startInstance()
    try stopInstance()
    try project.write { ($0.place, $0.primaryData) = ("dublin", .intact) }
    for flags in [[], ["--skip-checks"]] {
      let result = try project.helix(["failover", "back", "dublin", "--discard-target"] + flags)
      let text = result.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
      #expect(text.contains("keep the disks"), "\(result.all)")
      #expect(text.contains("keep the disks unless") == flags.isEmpty, "\(result.all)")
    }
  }

  private func startInstance() throws {
    try #require(try project.helix("apply", "--auto-approve").status == 0)
    try project.aws(
      "autoscaling", "suspend-processes", "--auto-scaling-group-name", "helix-home-dublin-servers",
      "--scaling-processes", "ReplaceUnhealthy")
    try project.aws(
      "autoscaling", "set-desired-capacity", "--auto-scaling-group-name",
      "helix-home-dublin-servers",
      "--desired-capacity", "1")
  }

  /// Names the instance as a move would, and stops it, so that the status does not try to log in.
  private func stopInstance() throws {
    let script = """
      set -e
      id=$(aws autoscaling describe-auto-scaling-instances --output text --query 'AutoScalingInstances[].InstanceId')
      aws ec2 wait instance-running --instance-ids "$id"
      aws ec2 create-tags --resources "$id" --tags Key=helix-node,Value=dublin-server-1
      # EC2 lists a new tag with a delay.
      for _ in $(seq 30); do
        aws ec2 describe-instances --instance-ids "$id" | grep dublin-server-1 && break
      done
      aws ec2 stop-instances --instance-ids "$id"
      aws ec2 wait instance-stopped --instance-ids "$id"
      """
    let result = try run("/bin/sh", ["-c", script], environment: project.environment)
    try #require(result.status == 0, "\(result.all)")
  }
}
