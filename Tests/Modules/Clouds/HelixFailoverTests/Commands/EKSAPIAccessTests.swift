import Foundation
import TestSupport
import Testing

/// The networks in this test are only stored in moto, and never contacted.
@Suite("access to the API of an EKS target", .needsMoto, .long)
struct EKSAPIAccessTests {
  private let project: FailoverProject

  init() throws {
    project = try FailoverProject()
    try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/site.yaml")
  }

  private func describe(_ query: String) throws -> String {
    try project.aws(
      "eks", "describe-cluster", "--name", "helix-home-warm", "--output", "text", "--query",
      "cluster.\(query)"
    ).trimmingCharacters(in: .newlines)
  }

  private func declareTarget(allowing allow: String) throws {
    try project.folder.write(
      """
      region: eu-central-1
      allow: [10.0.0.0/8, 100.64.0.0/10, 203.0.113.0/24, "2001:db8::/32", \(allow)]
      targets: { warm: { platform: eks, version: "1.35" } }
      """, to: "inventory/aws.yaml")
    try project.writePolicy()
  }

  /// Applies an allow list, and returns the private access and the networks of the endpoint.
  private func apply(_ allow: String, locksOut: Bool = false) throws -> String {
    try declareTarget(allowing: allow)
    let result = try project.helix("apply", "--auto-approve")
    try #require(result.status == 0, "\(result.all)")
    #expect(result.all.contains("will accept only") == locksOut, "\(result.all)")
    return try describe("resourcesVpcConfig.[endpointPrivateAccess, join(' ', publicAccessCidrs)]")
  }

  @Test("the plan of a new target is the one that the manual shows")
  func documentedPlan() throws {
    try declareTarget(allowing: "192.168.0.0/24")
    try expectInManual(project.helix("plan").output, as: "eks-plan")
  }

  @Test("restricts an idle target to public IPv4 networks, and only adds networks to one in use")
  func restriction() throws {
    #expect(try apply("192.168.0.0/24") == "False\t0.0.0.0/0")
    let template = try project.helix("failover", "template", "warm").output
    let arn = "--resource-arn=\(try describe("arn"))"
    try project.aws("eks", "tag-resource", arn, "--tags", "helix-use=restoring")
    #expect(try apply("203.0.114.7/24") == "False\t0.0.0.0/0")

    try project.aws("eks", "untag-resource", arn, "--tag-keys", "helix-use")
    #expect(try apply("203.0.114.7/24", locksOut: true) == "True\t203.0.114.0/24")
    #expect(try project.helix("plan", "--detailed-exitcode").status == 0)
    #expect(try project.helix("failover", "template", "warm").output == template)

    try project.aws("eks", "tag-resource", arn, "--tags", "helix-use=restored")
    #expect(try apply("203.0.115.1/32") == "True\t203.0.114.0/24 203.0.115.1/32")
    try project.aws(
      "eks", "update-cluster-config", "--name", "helix-home-warm", "--resources-vpc-config",
      "endpointPublicAccess=true,endpointPrivateAccess=false,publicAccessCidrs=203.0.115.1/32")
    try #require(try (0..<10).contains { _ in try describe("status") == "ACTIVE" })
    #expect(try apply("203.0.115.1/32") == "False\t203.0.115.1/32")
    #expect(try apply("0.0.0.0/0") == "True\t0.0.0.0/0")
  }
}
