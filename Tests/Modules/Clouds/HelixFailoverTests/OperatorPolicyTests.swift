import Foundation
@testable import HelixAWS
import HelixModel
import HelixSpec
import TestSupport
import Testing

@Suite("the operator's IAM policy")
struct OperatorPolicyTests {
  private static let location = SourceLocation(file: "aws.yaml")

  private func target(_ platform: AWSSpec.Platform) -> AWSSpec.Target {
    AWSSpec.Target(
      name: Located(platform.rawValue, at: Self.location),
      region: Located("eu-central-1", at: Self.location),
      instanceType: Located("t3.large", at: Self.location), servers: 1, agents: 1,
      platform: platform)
  }

  /// Returns the policy for targets with all features.
  private func policy(_ platforms: [AWSSpec.Platform], buckets: Int = 2) -> OperatorPolicy {
    var spec = AWSSpec(
      targets: platforms.map { target($0) }, account: Located("123456789012", at: Self.location))
    for index in spec.targets.indices {
      spec.targets[index].dns = .route53(
        zone: "Z0123456789ABCDEFGHIJ", name: "app.example.org", home: ["203.0.113.7"])
      spec.targets[index].services = [AWSSpec.Service(name: "web", image: "web:1", port: 80)]
      guard spec.targets[index].platform != .ecs else { continue }
      spec.targets[index].autoscale = 0...2
      spec.targets[index].veleroBucket = Located("example-backups-2", at: Self.location)
      spec.targets[index].restore = AWSSpec.Restore(.velero(schedule: "daily", namespace: "velero"))
    }
    spec.buckets = (1...buckets).map { Located("example-backups-\($0)", at: Self.location) }
    return OperatorPolicy(spec: spec, cluster: "production", snapshotBucket: "example-backups-1")
  }

  private func statements(_ policy: OperatorPolicy) throws -> [String] {
    let all: [YAMLNode] = try JSONReader.read(policy.text).mapping?["Statement"]?.list ?? []
    return all.compactMap { $0.mapping?["Sid"]?.text }
  }

  @Test("has permissions for exactly the resource types in the templates")
  func resourceTypes() {
    let types = Set(policy(AWSSpec.Platform.allCases).resourceTypes)
    #expect(types == Set(OperatorPolicy.permissionsByResourceType.keys))
  }

  @Test("omits permissions for features that aws.yaml does not use")
  func omitsUnusedPermissions() throws {
    var existing = target(.ec2)
    existing.network = AWSSpec.Network(vpc: "vpc-1", subnets: ["subnet-1"])
    let small = OperatorPolicy(
      spec: AWSSpec(targets: [existing]), cluster: "home", snapshotBucket: nil)
    let expected = [
      "AnyResource", "ViaCloudFormation", "Stacks", "Instances", "DiskTags", "KeptDisks", "Roles",
      "ServiceRoles",
    ]
    #expect(try statements(small) == expected)
    #expect(!small.text.contains("ec2:CreateVpc") && !small.text.contains("eks"))
    for unused in ["arn:aws:ecs:", "arn:aws:logs:", "secretsmanager", "ec2:DeleteVolume"] {
      #expect(!small.text.contains(unused))
    }
    #expect(small.text.contains("\"arn:aws:cloudformation:*:*:stack/helix-home-*\""))
  }

  @Test(
    "the policy for all platforms fits IAM's size limit, and an oversized policy causes a warning")
  func respectsSizeLimit() throws {
    let full = policy(AWSSpec.Platform.allCases)
    let ids: [String] = OperatorPolicy.Scope.allCases.map(\.statementID).uniqued()
    #expect(try statements(full) == ids)
    for service in ["cloudformation", "autoscaling", "ssm", "eks", "ecs", "logs", "secretsmanager"]
    {
      #expect(full.text.contains("\"arn:aws:\(service):"))
    }
    #expect(full.warnings.isEmpty)
    #expect(policy([.ec2], buckets: 100).warnings.count == 1)
  }

  @Test("uses the region's AWS partition in ARNs")
  func partition() {
    var spec = AWSSpec(targets: [target(.ec2)])
    spec.region = Located("cn-north-1", at: Self.location)
    let text = OperatorPolicy(spec: spec, cluster: "home", snapshotBucket: "backups").text
    #expect(text.contains("arn:aws-cn:s3:::backups") && !text.contains("arn:aws:"))
  }

  @Test(
    "contains only valid IAM actions, and allows every aws command in the source code", .needsMoto)
  func allowsAllCommandsInSources() throws {
    let folder = try ScratchFolder()
    defer { withExtendedLifetime(folder) {} }
    let file = try folder.write(policy(AWSSpec.Platform.allCases).text, to: "policy.json")
    let result = try run(
      repository.appending(path: "Tests/Support/Doubles/AWS/check-policy").path,
      [file, repository.appending(path: "Sources").path])
    #expect(result.status == 0, "\(result.all)")
  }
}
