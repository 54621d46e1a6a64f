/// Names the resources of a stack that AWS bills while no instance or task runs.
package enum IdleCosts {
  private static let billedTypes: [(type: String, one: String, several: String)] = [
    ("AWS::EKS::Cluster", "EKS control plane", "EKS control planes"),
    (
      "AWS::ElasticLoadBalancingV2::LoadBalancer", "Network Load Balancer", "Network Load Balancers"
    ),
    ("AWS::EC2::EIP", "public IPv4 address", "public IPv4 addresses"),
    ("AWS::SecretsManager::Secret", "Secrets Manager secret", "Secrets Manager secrets"),
    ("AWS::Logs::LogGroup", "log group (by size)", "log groups (by size)"),
    ("AWS::S3::Bucket", "S3 bucket (by size)", "S3 buckets (by size)"),
  ]

  /// Describes the billed resources among the CloudFormation types; nil if all are free.
  package static func summary(of types: [String]) -> String? {
    var parts: [String] = []
    for billed in billedTypes {
      let count = types.count { $0 == billed.type }
      if count > 0 { parts.append("\(count) \(count == 1 ? billed.one : billed.several)") }
    }
    return parts.isEmpty ? nil : parts.joined(separator: ", ")
  }
}
