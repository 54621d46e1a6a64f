package import HelixModel
package import HelixSpec

/// Generates the complete stack of a failover target, scaled to zero.
package struct TargetTemplate {
  @Indirect package var target: AWSSpec.Target
  package let spec: AWSSpec
  package let cluster: String
  /// Whether the target's ports are open only to the networks in `allow`, as in a drill.
  var restrictsPorts = false

  /// The stack's name, which is also the prefix of its resources' names.
  package var name: String { StackTemplate.name(cluster, target.name.value) }

  /// Returns the name of the Auto Scaling group for servers or agents.
  package func groupName(_ role: String) -> String { "\(name)-\(role)" }

  package var template: StackTemplate {
    var stack = StackTemplate(
      name: name, description: "The failover target \(target.name.value) of the cluster \(cluster)",
      resources: network)
    switch target.platform {
    case .ec2:
      stack.resources +=
        firewall(ports: target.ports, operators: spec.allowedNetworks) + machineResources
    case .eks: stack.resources += eksResources
    case .ecs:
      let ports = target.ports + target.services.compactMap(\.port)
      stack.resources += firewall(ports: ports, operators: []) + ecsResources
      stack.addresses = balancerAddresses
    }
    if target.isSite || target.platform == .ecs { stack.resources += drillDeadlineRole }
    if target.network == nil { stack.resources = stack.resources.map(addingGatewayDependency) }
    return stack
  }
}

// MARK: - Network

extension TargetTemplate {
  var vpc: String { target.network.map { quoted($0.vpc) } ?? "!Ref Network" }

  var subnetList: [String] {
    target.network?.subnets.map(quoted) ?? ["!Ref SubnetA", "!Ref SubnetB"]
  }
  var subnets: String { "[\(subnetList.joined(separator: ", "))]" }

  /// The resource types that must be created after the gateway is attached, and deleted before it is detached.
  ///
  /// See "When a DependsOn attribute is required" in the CloudFormation User Guide. It does not list node groups and
  /// ECS services, but their instances and tasks have public addresses too.
  private static let gatewayDependents: Set<String> = [
    "AWS::AutoScaling::AutoScalingGroup", "AWS::EC2::EIP", "AWS::EC2::Route", "AWS::ECS::Service",
    "AWS::EKS::Nodegroup", "AWS::ElasticLoadBalancingV2::LoadBalancer",
  ]

  private func addingGatewayDependency(_ resource: StackTemplate.Resource) -> StackTemplate.Resource
  {
    // A service that depends on its listener already depends on the attachment, through the load balancer.
    guard Self.gatewayDependents.contains(resource.type),
      !resource.attributes.contains(where: { $0.hasPrefix("DependsOn:") })
    else { return resource }
    var dependent = resource
    dependent.attributes.append("DependsOn: GatewayAttachment")
    return dependent
  }

  private var network: [StackTemplate.Resource] {
    guard target.network == nil else { return [] }
    let name = "Tags: [{ Key: Name, Value: \(quoted(self.name)) }]"
    return [
      .init(
        "Network", "AWS::EC2::VPC",
        properties: """
          CidrBlock: 10.250.0.0/16
          EnableDnsSupport: true
          # The public names of machines lead to their private addresses in here.
          EnableDnsHostnames: true
          \(name)
          """),
      .init("Gateway", "AWS::EC2::InternetGateway", properties: name),
      .init(
        "GatewayAttachment", "AWS::EC2::VPCGatewayAttachment",
        properties: """
          VpcId: !Ref Network
          InternetGatewayId: !Ref Gateway
          """),
      .init(
        "Routes", "AWS::EC2::RouteTable",
        properties: """
          VpcId: !Ref Network
          \(name)
          """),
      .init(
        "RouteToInternet", "AWS::EC2::Route",
        properties: """
          RouteTableId: !Ref Routes
          DestinationCidrBlock: 0.0.0.0/0
          GatewayId: !Ref Gateway
          """),
    ]
      + [("A", 0), ("B", 1)].flatMap { letter, number in
        [
          StackTemplate.Resource(
            "Subnet\(letter)", "AWS::EC2::Subnet",
            properties: """
              VpcId: !Ref Network
              CidrBlock: 10.250.\(number).0/24
              AvailabilityZone: !Select [\(number), !GetAZs ""]
              MapPublicIpOnLaunch: true
              \(name)
              """),
          StackTemplate.Resource(
            "Subnet\(letter)Routes", "AWS::EC2::SubnetRouteTableAssociation",
            properties: """
              RouteTableId: !Ref Routes
              SubnetId: !Ref Subnet\(letter)
              """),
        ]
      }
  }

  /// Returns the target's security group.
  ///
  /// It opens `ports` to the internet, except in a drill. SSH and the Kubernetes API are open to the operators' networks.
  private func firewall(ports: [Int], operators: [String]) -> [StackTemplate.Resource] {
    // AWS rejects duplicate rules.
    let sources: [String] =
      restrictsPorts
      ? drillNetworks.map { "\(sourceProperty($0)), Description: \(Self.drillRuleDescription)" }
      : ["CidrIp: 0.0.0.0/0"]
    let portRules: [String] = Set(ports).sorted().flatMap { port in
      sources.map { ingressRule($0, port: port) }
    }
    let operatorPorts: [Int] = [22, 6443].filter { !restrictsPorts || !ports.contains($0) }
    let operatorRules: [String] = Set(operators).sorted().flatMap { network in
      operatorPorts.map { ingressRule(sourceProperty(network), port: $0) }
    }
    let rules = portRules + operatorRules
    return [
      .init(
        "Firewall", "AWS::EC2::SecurityGroup",
        properties: """
          GroupDescription: \(quoted("Machines of \(name)"))
          VpcId: \(vpc)
          SecurityGroupIngress:\(rules.isEmpty ? " []" : rules.joined())
          """),
      .init(
        "FirewallWithin", "AWS::EC2::SecurityGroupIngress",
        properties: """
          Description: Machines reach each other
          GroupId: !GetAtt Firewall.GroupId
          IpProtocol: "-1"
          SourceSecurityGroupId: !GetAtt Firewall.GroupId
          """),
    ]
  }

  /// Returns the property that names the source network of an ingress rule.
  func sourceProperty(_ network: String) -> String {
    network.contains(":") ? "CidrIpv6: \(quoted(network))" : "CidrIp: \(quoted(network))"
  }

  private func ingressRule(_ source: String, port: Int) -> String {
    "\n  - { IpProtocol: tcp, FromPort: \(port), ToPort: \(port), \(source) }"
  }
}

// MARK: - IAM

extension TargetTemplate {
  package func role(
    _ name: String, service: String, actions: String = "sts:AssumeRole", managed: [String] = [],
    policies: [(name: String, document: String)] = []
  ) -> [StackTemplate.Resource] {
    let arns = managed.map { "  - !Sub arn:${AWS::Partition}:iam::aws:policy/\($0)" }
    let inline = policies.map {
      "  - PolicyName: \($0.name)\n    PolicyDocument:\n\($0.document.indented(by: 6))"
    }
    let parts = [
      """
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: { Service: \(service) }
            Action: \(actions)
      """, arns.isEmpty ? "" : (["ManagedPolicyArns:"] + arns).joined(separator: "\n"),
      inline.isEmpty ? "" : (["Policies:"] + inline).joined(separator: "\n"),
    ]
    return [
      .init(
        name, "AWS::IAM::Role",
        properties: parts.filter { !$0.isEmpty }.joined(separator: "\n"))
    ]
  }

  /// Returns an IAM policy document, adding `Effect: Allow` to each statement.
  func policy(_ statements: [String]) -> String {
    "Version: \"2012-10-17\"\nStatement:\n"
      + statements.map { "  - Effect: Allow\n\($0.indented(by: 4))" }.joined(separator: "\n")
  }

  /// Returns the IAM policy for cluster-autoscaler.
  ///
  /// `scope` restricts the write actions to the elastic group. The actions come from kubernetes/autoscaler
  /// cluster-autoscaler/cloudprovider/aws/README.md.
  func autoscalerPolicy(scope: String, extraReads: [String] = []) -> (
    name: String, document: String
  ) {
    let reads =
      [
        "autoscaling:DescribeAutoScalingGroups", "autoscaling:DescribeAutoScalingInstances",
        "autoscaling:DescribeLaunchConfigurations", "autoscaling:DescribeScalingActivities",
        "autoscaling:DescribeTags", "ec2:DescribeImages", "ec2:DescribeInstanceTypes",
        "ec2:DescribeLaunchTemplateVersions", "ec2:GetInstanceTypesFromInstanceRequirements",
      ] + extraReads
    let changes = [
      "autoscaling:SetDesiredCapacity", "autoscaling:TerminateInstanceInAutoScalingGroup",
    ]
    return (
      "autoscaler",
      policy([
        "Action: \(flowList(reads))\nResource: \"*\"", "Action: \(flowList(changes))\n\(scope)",
      ])
    )
  }
}

extension String {
  package func indented(by count: Int) -> String {
    let blanks = String(repeating: " ", count: count)
    return split(separator: "\n", omittingEmptySubsequences: false).map { blanks + $0 }
      .joined(separator: "\n")
  }
}
