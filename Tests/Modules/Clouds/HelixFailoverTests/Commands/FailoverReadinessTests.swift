import Foundation
import HelixModel
import TestSupport
import Testing

/// Runs `failover policy` and `failover status` against moto, with the real aws CLI.
@Suite("failover readiness", .needsMoto)
struct FailoverReadinessTests {
  private let project: FailoverProject

  init() throws { project = try FailoverProject() }

  private func editCluster(_ old: String, _ new: String) throws {
    let text = project.folder.text(of: "inventory/cluster.yaml")
    try #require(text.contains(old))
    try project.folder.write(text.replacing(old, with: new), to: "inventory/cluster.yaml")
  }

  @Test("failover status reports an AWS request that the IAM policy denies", .long)
  func reportsDeniedRequest() throws {
    let policy = project.folder.text(of: "policy.json")
    try project.folder.write(
      policy.replacing("autoscaling:Describe*", with: "autoscaling:DescribePolicies"),
      to: "policy.json")
    let result = try run(
      helixInfra, ["failover", "status", "dublin"], in: URL(filePath: project.folder.path),
      environment: project.environment)
    #expect(
      result.status == 1 && result.errors.contains("AWS denied DescribeTags"), "\(result.all)")
    #expect(result.errors.contains("helix-infra failover policy"), "\(result.all)")
  }

  @Test("failover status compares the vCPU quota, unless the IAM policy denies the query", .long)
  func vCPUQuota() throws {
    let warning = "target dublin needs 6 vCPUs, but the account's quota in eu-central-1 is 5"
    _ = try project.uploadSnapshot("home", hoursAgo: 1)
    let sufficient = try project.helix("failover", "status", "dublin")
    #expect(!sufficient.errors.contains("vCPU"))
    try expectInManual(sufficient.output, as: "failover-status")
    let targets = project.folder.text(of: "inventory/aws.yaml")
    try project.folder.write(
      targets.replacing("dublin: {", with: "dublin: { agents: 2,"), to: "inventory/aws.yaml")
    let allowed = try project.helix("failover", "status", "dublin")
    #expect(allowed.errors.contains("warning: \(warning)"), "\(allowed.all)")
    try project.folder.write(targets, to: "inventory/aws.yaml")
    try project.aws(
      "ec2", "run-instances", "--image-id", "ami-12c6146b", "--instance-type", "m5.xlarge")
    let shared = try project.helix("failover", "status", "dublin")
    #expect(shared.errors.contains("is 5, of which other instances use 4"), "\(shared.all)")
    let policy = project.folder.text(of: "policy.json")
    try project.folder.write(policy.replacing("GetServiceQuota", with: "Other"), to: "policy.json")
    let denied = try run(
      helixInfra, ["failover", "status", "dublin"], in: URL(filePath: project.folder.path),
      environment: project.environment)
    #expect(!denied.all.contains("vCPU") && !denied.all.contains("denied"), "\(denied.all)")
  }

  @Test("a deployment names the bucket that already exists", .long)
  func existingBucket() throws {
    let targets = project.folder.text(of: "inventory/aws.yaml")
    try project.folder.write(targets + "\nbuckets: [backups]\n", to: "inventory/aws.yaml")
    try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/failover.yaml")
    try project.writePolicy()
    let result = try project.helix("apply", "--auto-approve", "playbooks/failover.yaml")
    #expect(result.status != 0 && result.all.contains("'backups' already exists"), "\(result.all)")
  }

  @Test("the IAM policy covers the snapshot bucket only if cluster.yaml has no S3 access keys")
  func bucketAccess() throws {
    #expect(project.folder.text(of: "policy.json").contains("s3:::backups/helix-infra/home/*"))
    try editCluster(
      "etcd-s3: true",
      "etcd-s3: true, etcd-s3-access-key: { secret: a }, etcd-s3-secret-key: { secret: b }")
    try project.writePolicy()
    #expect(!project.folder.text(of: "policy.json").contains("s3:"))
  }

  @Test(
    "warns once about each failover dependency that appears to be hosted at the primary site",
    .long)
  func onSiteServices() throws {
    let url: String = try #require(project.environment["AWS_ENDPOINT_URL"])
    let address = url.replacing("http://", with: "")
    try editCluster(
      "etcd-s3: true", "etcd-s3: true, etcd-s3-insecure: true, etcd-s3-endpoint: \"\(address)\"")
    try editCluster(
      "  artifacts: { folder: artifacts }",
      """
        artifacts: { mirror: "\(url)/backups" }
        registries:
          mirrors:
            docker.io: { endpoint: ["https://registry.lan:5000"] }
            quay.io: { endpoint: ["https://mirror.example.org"] }
      """)
    let result = try project.helix("failover", "status")
    for service in ["the snapshot bucket", "the k3s mirror", "a mirror of registry docker.io"] {
      let warning = "warning: \(service) appears to be at the primary site"
      #expect(result.errors.components(separatedBy: warning).count == 2, "\(result.all)")
    }
    #expect(!result.errors.contains("registry quay.io"), "\(result.all)")
  }
}
