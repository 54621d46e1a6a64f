import HelixModel
import HelixPlan
import HelixSpec

/// The resources of an EKS target.
///
/// A target without `restore` gets only a control plane and an empty node group.
extension TargetTemplate {
  /// The name prefix of the fixed-size node group, which receives traffic and mounts the volumes.
  package static let fixedNodeGroupPrefix = "agents"

  /// The number of fixed nodes while the target is in use.
  package var fixedNodeCount: Int { max(target.agents, 1) }

  var eksResources: [StackTemplate.Resource] {
    // The API_AND_CONFIG_MAP mode enables EKS access entries, which grant access to additional operators.
    let access = target.isSite ? "\nAccessConfig: { AuthenticationMode: API_AND_CONFIG_MAP }" : ""
    let cluster = StackTemplate.Resource(
      "Cluster", "AWS::EKS::Cluster",
      properties: """
        Name: \(name)
        Version: \(quoted(target.version?.value ?? ""))
        RoleArn: !GetAtt ClusterRole.Arn
        ResourcesVpcConfig: { SubnetIds: \(subnets) }\(access)
        """)
    let base =
      role("ClusterRole", service: "eks.amazonaws.com", managed: ["AmazonEKSClusterPolicy"])
      + role(
        "NodeRole", service: "ec2.amazonaws.com",
        managed: [
          "AmazonEKSWorkerNodePolicy", "AmazonEKS_CNI_Policy", "AmazonEC2ContainerRegistryReadOnly",
        ]) + [cluster]
    guard target.isSite else {
      return base + [nodeGroup("Nodes", subnets, maximum: fixedNodeCount)]
    }
    // The group uses one subnet, because a new node must start in the zone of the existing EBS volumes.
    let fixed = nodeGroup(
      "Nodes", "[\(subnetList.first ?? "")]", maximum: fixedNodeCount,
      nameAndAMIProperties(Self.fixedNodeGroupPrefix))
    return base + [fixed] + ingressResources + ebsDriverRole + veleroRole
      + elasticNodeGroupResources
  }

  /// Returns a node group name that includes a hash of the settings that require node replacement.
  ///
  /// The name must change with these settings, because CloudFormation cannot replace a resource under the same name.
  private func nodeGroupName(_ group: String) -> String {
    let settings = [
      target.instanceType.value, "\(target.diskSize)", subnets, target.version?.value ?? "",
    ]
    return "\(group)-\(shortDigest(settings.joined(separator: " ")).prefix(8))"
  }

  private func nameAndAMIProperties(_ group: String) -> String {
    "\nNodegroupName: \(nodeGroupName(group))\nAmiType: AL2023_\(isARM ? "ARM_64" : "x86_64")_STANDARD"
  }

  private func nodeGroup(
    _ resource: String, _ subnets: String, maximum: Int, _ further: String = ""
  ) -> StackTemplate.Resource {
    .init(
      resource, "AWS::EKS::Nodegroup",
      properties: """
        ClusterName: !Ref Cluster
        NodeRole: !GetAtt NodeRole.Arn
        Subnets: \(subnets)
        InstanceTypes: \(flowList([target.instanceType.value]))
        DiskSize: \(target.diskSize)
        # A failover gives it its size: aws eks update-nodegroup-config.
        ScalingConfig: { MinSize: 0, DesiredSize: 0, MaxSize: \(maximum) }\(further)
        """)
  }

  /// The ingress rules that open the target's ports on the nodes.
  ///
  /// The nodes use the cluster's security group.
  private var ingressResources: [StackTemplate.Resource] {
    Set(target.ports).sorted().flatMap { (port: Int) -> [StackTemplate.Resource] in
      guard restrictsPorts else { return [nodeIngress("Port\(port)", port, "CidrIp: 0.0.0.0/0")] }
      // The name depends on the network, so that a change of `allow` never creates a duplicate of another rule.
      return drillNetworks.map { network in
        nodeIngress(
          "\(Self.drillRulePrefix)\(port)From\(shortDigest(network).prefix(8))", port,
          "\(sourceProperty(network))\nDescription: \(Self.drillRuleDescription)")
      }
    }
  }

  private func nodeIngress(_ resource: String, _ port: Int, _ source: String)
    -> StackTemplate.Resource
  {
    .init(
      resource, "AWS::EC2::SecurityGroupIngress",
      properties: """
        GroupId: !GetAtt Cluster.ClusterSecurityGroupId
        IpProtocol: tcp
        FromPort: \(port)
        ToPort: \(port)
        \(source)
        """)
  }

  /// The IAM role for the EBS CSI driver.
  ///
  /// The driver itself is installed during a failover, because it cannot become active without nodes.
  private var ebsDriverRole: [StackTemplate.Resource] {
    podRole(
      "Storage", for: ["ebs-csi-controller-sa"], in: "kube-system",
      managed: ["service-role/AmazonEBSCSIDriverPolicy"])
  }

  private var veleroRole: [StackTemplate.Resource] {
    guard let bucket = target.veleroBucket, let schedule = target.restore?.veleroSchedule else {
      return []
    }
    // The service accounts of `velero install` and of Velero's Helm chart.
    return podRole(
      "Velero", for: ["velero", "velero-server"], in: schedule.namespace,
      policies: [("backups", BucketTemplate.policy(on: [bucket.value]))])
  }

  private var elasticNodeGroupResources: [StackTemplate.Resource] {
    guard let limits = target.autoscale else { return [] }
    let marks = """

      Labels: { \(ElasticGroup.key): "true" }
      Taints: [{ Key: \(ElasticGroup.key), Value: "true", Effect: NO_SCHEDULE }]
      """
    // EKS sets these tags and the autoscaler's discovery tags on the Auto Scaling group of each node group.
    let scope = """
      Resource: "*"
      Condition:
        StringEquals:
          aws:ResourceTag/eks:cluster-name: \(name)
          aws:ResourceTag/eks:nodegroup-name: \(nodeGroupName(ElasticGroup.name))
      """
    return [
      nodeGroup(
        "ElasticNodes", subnets, maximum: limits.upperBound,
        nameAndAMIProperties(ElasticGroup.name) + marks)
    ]
      + podRole(
        "Autoscaler", for: [ElasticGroup.autoscaler], in: "kube-system",
        policies: [autoscalerPolicy(scope: scope, extraReads: ["eks:DescribeNodegroup"])])
  }

  /// Returns an IAM role and its EKS Pod Identity associations for the given service accounts.
  private func podRole(
    _ resource: String, for accounts: [String], in namespace: String, managed: [String] = [],
    policies: [(name: String, document: String)] = []
  ) -> [StackTemplate.Resource] {
    role(
      "\(resource)Role", service: "pods.eks.amazonaws.com",
      actions: "[sts:AssumeRole, sts:TagSession]", managed: managed, policies: policies)
      + accounts.map { account in
        .init(
          "\(AWSSpec.logicalID(of: account))Identity", "AWS::EKS::PodIdentityAssociation",
          properties: """
            ClusterName: !Ref Cluster
            Namespace: \(quoted(namespace))
            ServiceAccount: \(account)
            RoleArn: !GetAtt \(resource)Role.Arn
            """)
      }
  }
}
