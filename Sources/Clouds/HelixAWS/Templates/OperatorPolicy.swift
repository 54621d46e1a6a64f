import HelixCluster
import HelixClusterRecord
import HelixKubernetes
package import HelixModel
package import HelixSpec

/// The IAM policy that allows an operator to deploy the stacks of aws.yaml and to run the failover commands.
///
/// Each action's resource types and condition keys come from AWS's Service Authorization Reference, as shipped with
/// cfn-lint (AdditionalSpecs/Policies.json).
package struct OperatorPolicy: Sendable {
  /// The scope of a permission, which determines its resources and condition.
  package enum Scope: String, CaseIterable, Sendable {
    /// The scope of actions that IAM cannot limit to named resources.
    case anyResource = "AnyResource"
    /// The scope of EC2 actions that only CloudFormation may call, because EC2 ARNs contain generated IDs instead of
    /// names.
    case viaCloudFormation = "ViaCloudFormation"
    case stacks = "Stacks"
    case groups = "Groups"
    case instances = "Instances"
    case diskTags = "DiskTags"
    case keptDisks = "KeptDisks"
    case images = "Images"
    case roles = "Roles"
    case serviceRoles = "ServiceRoles"
    case eks = "EKS"
    case ecs = "ECS"
    case logs = "Logs"
    case joinScripts = "JoinScripts"
    case schedules = "Schedules"
    case buckets = "Buckets"
    case backupUser = "BackupUser"
    case snapshots = "Snapshots"
    case clusterRecord = "ClusterRecord"
    case dns = "DNS"

    /// The `Sid` of the statement that contains the scope.
    ///
    /// Some scopes share a statement to fit the size limit. That grants nothing more, because they have no condition
    /// and each belongs to a different service.
    var statementID: String {
      let shared: [Scope] = [
        .stacks, .groups, .images, .eks, .ecs, .logs, .joinScripts, .schedules,
      ]
      return shared.contains(self) ? Scope.stacks.rawValue : rawValue
    }
  }

  typealias Permissions = [Scope: [String]]

  /// The maximum size of a managed policy, without whitespace (IAM User Guide, "IAM and AWS STS quotas").
  static let sizeLimit = 6144

  package let spec: AWSSpec
  package let cluster: String
  /// The snapshot bucket; nil if there is none, or if helix-infra accesses it with the S3 keys of k3s.
  package let snapshotBucket: String?

  /// The policy document in JSON.
  package var text: String {
    let needed: [Permissions] =
      commandPermissions + resourceTypes.compactMap { Self.permissionsByResourceType[$0] }
    let used: [Scope] = Scope.allCases.filter { scope in needed.contains { $0[scope] != nil } }
    let ids: [String] = used.map(\.statementID).uniqued()
    let statements: [ManifestValue] = ids.map { (id: String) -> ManifestValue in
      statement(id, used.filter { $0.statementID == id }, needed)
    }
    let document: ManifestValue = ["Version": "2012-10-17", "Statement": .list(statements)]
    return JSONText.write(document.node(at: SourceLocation(file: ""))) + "\n"
  }

  /// A warning if IAM would reject the document as a managed policy.
  package var warnings: [Diagnostic] {
    let size = text.unicodeScalars.count { !$0.properties.isWhitespace }
    guard size > Self.sizeLimit else { return [] }
    return [
      Diagnostic(
        "the policy is too large for one managed policy",
        reason: "it has \(size) characters without whitespace, and IAM allows \(Self.sizeLimit)",
        remedy: "divide its statements between two policies, and attach both", severity: .warning)
    ]
  }

  /// The CloudFormation resource types in all stacks.
  var resourceTypes: [String] {
    var templates = spec.targets.map {
      TargetTemplate(target: $0, spec: spec, cluster: cluster).template
    }
    if !spec.buckets.isEmpty {
      templates.append(
        BucketTemplate(buckets: spec.buckets.map(\.value), cluster: cluster).template)
    }
    return templates.flatMap(\.resources).map(\.type).uniqued()
  }

  /// The permissions for the requests that helix-infra sends directly.
  ///
  /// `sts:GetCallerIdentity` is omitted because it requires no permission.
  private var commandPermissions: [Permissions] {
    var all = [Self.stackPermissions, Self.drillPermissions]
    if uses(.ec2) { all.append(Self.machinePermissions) }
    if uses(.ec2) || uses(.eks) { all.append(Self.diskSnapshotPermissions) }
    if uses(.eks) { all.append(Self.volumePermissions) }
    if snapshotBucket != nil { all.append(Self.bucketPermissions) }
    if !dnsRecords.isEmpty { all.append(Self.dnsPermissions) }
    return all
  }

  private func uses(_ platform: AWSSpec.Platform) -> Bool {
    spec.targets.contains { $0.platform == platform }
  }

  private var dnsRecords: [(zone: String, name: String)] {
    spec.targets.compactMap { (target: AWSSpec.Target) -> (zone: String, name: String)? in
      guard case .route53(let zone, let name, _) = target.dns else { return nil }
      return (zone: zone, name: name)
    }
  }
}

extension OperatorPolicy {
  /// - Throws: `Diagnostics` when the inventory has no aws.yaml or no cluster.yaml.
  package init(_ inventory: Inventory) throws(Diagnostics) {
    let (spec, cluster) = try inventory.failoverSpecs()
    let bucket = try SnapshotBucket(cluster, inventory)
    self.init(
      spec: spec, cluster: cluster.name.value,
      snapshotBucket: bucket?.hasKeys == false ? bucket?.name : nil)
  }
}

// MARK: - Statements

extension OperatorPolicy {
  private func statement(_ id: String, _ scopes: [Scope], _ needed: [Permissions]) -> ManifestValue
  {
    let actions: [String] = scopes.flatMap { (scope: Scope) -> [String] in
      needed.flatMap { $0[scope] ?? [] }
    }
    let arns: [String] = scopes.flatMap { resources(of: $0) }
    return [
      "Sid": .text(id), "Effect": "Allow", "Action": Self.stringOrArray(actions.sorted()),
      "Resource": Self.stringOrArray(arns),
      "Condition": scopes.lazy.compactMap { condition(of: $0) }.first ?? .absent,
    ]
  }

  private static func stringOrArray(_ texts: [String]) -> ManifestValue {
    let items: [ManifestValue] = texts.uniqued().map(ManifestValue.text)
    return items.count == 1 ? items[0] : .list(items)
  }

  /// A wildcard pattern that matches all of the cluster's stacks, including the stacks of removed targets.
  private var stackNamePattern: String { "\(StackTemplate.name(cluster, ""))*" }

  /// A pattern for the names that have only the start of a stack's name.
  ///
  /// In a generated role name, the stack name, the logical ID and a 14-character suffix must fit in 64 characters
  /// (cloudtools/troposphere#428).
  private var shortenedNamePattern: String { "\(StackTemplate.name(cluster, "").prefix(25))*" }

  private var partition: String {
    let region = (spec.region ?? spec.targets.first?.region)?.value ?? ""
    if region.hasPrefix("cn-") { return "aws-cn" }
    return region.hasPrefix("us-gov-") ? "aws-us-gov" : "aws"
  }

  private func arn(_ service: String, _ resource: String) -> String {
    let region = service == "iam" ? "" : "*"
    return "arn:\(partition):\(service):\(region):\(spec.account?.value ?? "*"):\(resource)"
  }

  private func resources(of scope: Scope) -> [String] {
    let s3 = "arn:\(partition):s3:::"
    let store = s3 + (snapshotBucket ?? "")
    switch scope {
    case .anyResource, .viaCloudFormation, .diskTags, .keptDisks: return ["*"]
    case .stacks: return [arn("cloudformation", "stack/\(stackNamePattern)")]
    case .groups:
      return [arn("autoscaling", "autoScalingGroup:*:autoScalingGroupName/\(stackNamePattern)")]
    case .instances: return [arn("ec2", "instance/*")]
    case .images: return ["arn:\(partition):ssm:*::parameter/aws/service/debian/*"]
    case .roles:
      return ["role", "instance-profile"].map { arn("iam", "\($0)/\(shortenedNamePattern)") }
    case .schedules: return [arn("scheduler", "schedule/default/\(shortenedNamePattern)")]
    case .serviceRoles:
      // Also allow the EKS role's ARN without a path. EKS looks up the role with the caller's permissions, and the ARN
      // has no path until the role exists (terraform-aws-modules/terraform-aws-eks#823).
      return servicesWithLinkedRoles.map {
        arn("iam", "role/aws-service-role/\($0).amazonaws.com/*")
      }
        + (uses(.eks) ? [arn("iam", "role/AWSServiceRoleForAmazonEKS*")] : [])
    case .eks:
      return ["cluster", "nodegroup", "addon", "podidentityassociation", "access-entry"].map {
        arn("eks", "\($0)/\(stackNamePattern)")
      }
    case .ecs:
      let types = ["cluster", "service", "service-deployment", "task-definition"]
      return types.map { arn("ecs", "\($0)/\(stackNamePattern)") }
    case .logs: return [arn("logs", "log-group:/ecs/\(stackNamePattern)")]
    case .joinScripts: return [arn("secretsmanager", "secret:\(stackNamePattern)")]
    case .buckets: return spec.buckets.map { s3 + $0.value }
    case .backupUser: return [arn("iam", "user/\(StackTemplate.name(cluster, "backup"))")]
    case .snapshots: return [store, "\(store)/*"]
    case .clusterRecord:
      let targets = spec.targets.filter(\.isSite).map(\.site)
      return ClusterRecordPath.directoriesToPrune(of: cluster, targets: targets).map {
        "\(store)/\($0)/*"
      }
    case .dns:
      // The aws CLI accepts a zone ID with or without the prefix "/hostedzone/".
      let zones: [String] = dnsRecords.map {
        "hostedzone/\($0.zone.split(separator: "/").last ?? "")"
      }
      return (zones + ["change/*"]).map { "arn:\(partition):route53:::\($0)" }
    }
  }

  /// The services that create a service-linked role when the account first uses them.
  private var servicesWithLinkedRoles: [String] {
    var services: [String] = []
    if uses(.ec2) { services.append("autoscaling") }
    if uses(.eks) { services += ["eks", "eks-nodegroup"] }
    if uses(.ecs) { services += ["ecs", "elasticloadbalancing"] }
    return services
  }

  private func condition(of scope: Scope) -> ManifestValue? {
    switch scope {
    case .viaCloudFormation:
      return Self.condition(
        "ForAnyValue:StringEquals", "aws:CalledVia", ["cloudformation.amazonaws.com"])
    case .instances:
      return Self.condition(
        "StringLike", "ec2:ResourceTag/aws:autoscaling:groupName", [stackNamePattern])
    case .diskTags:
      return Self.condition("StringEquals", "ec2:CreateAction", ["CreateSnapshot"])
    case .keptDisks:
      return Self.condition(
        "StringLike", "ec2:ResourceTag/\(DiskSnapshot.stackTag)", [stackNamePattern])
    case .dns:
      // This condition also allows read requests, because `ForAllValues` is true if the key is absent.
      return Self.condition(
        "ForAllValues:StringEquals", "route53:ChangeResourceRecordSetsNormalizedRecordNames",
        dnsRecords.map { Self.normalizedRecordName($0.name) })
    case .anyResource, .stacks, .groups, .images, .roles, .serviceRoles, .eks, .ecs, .logs,
      .joinScripts, .schedules, .buckets,
      .backupUser, .snapshots, .clusterRecord:
      return nil
    }
  }

  private static func condition(_ comparison: String, _ key: String, _ values: [String])
    -> ManifestValue
  {
    [comparison: [key: .list(values.uniqued().map(ManifestValue.text))]]
  }

  /// Returns a record name as Route 53 passes it to IAM: in lower case, without the final dot, and with an octal escape
  /// for a wildcard (Route 53 Developer Guide, "Using IAM policy conditions for fine-grained access control").
  private static func normalizedRecordName(_ name: String) -> String {
    let relative = name.hasSuffix(".") ? String(name.dropLast()) : name
    return relative.lowercased().replacing("*", with: "\\052")
  }
}
