import HelixSpec

/// Generates the complete stack of a failover target, scaled to zero.
struct TargetTemplate {
  let target: AWSSpec.Target
  let spec: AWSSpec
  let cluster: String

  /// The stack's name, which is also the prefix of its resources' names.
  var name: String { StackTemplate.name(cluster, target.name.value) }

  /// Returns the name of the Auto Scaling group for servers or agents.
  func group(_ role: String) -> String { "\(name)-\(role)" }

  var template: StackTemplate {
    let resources =
      switch target.platform {
      case .ec2: network + firewall + machines
      case .eks: network + eks
      case .ecs: network + firewall + ecs
      }
    return StackTemplate(
      name: name, description: "The failover target \(target.name.value) of the cluster \(cluster)",
      resources: resources)
  }
}

// MARK: - Network

extension TargetTemplate {
  private var vpc: String { target.network.map { quoted($0.vpc) } ?? "!Ref Network" }

  private var subnets: String {
    target.network.map { flowList($0.subnets) } ?? "[!Ref SubnetA, !Ref SubnetB]"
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
        "RouteToInternet", "AWS::EC2::Route", "DependsOn: GatewayAttachment",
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

  private var firewall: [StackTemplate.Resource] {
    // AWS rejects duplicate rules.
    let toEverybody = Set(target.ports).sorted().map { rule("CidrIp: 0.0.0.0/0", port: $0) }
    let toOperators = Set(spec.allowedNetworks).sorted().flatMap { network in
      let source =
        network.contains(":") ? "CidrIpv6: \(quoted(network))" : "CidrIp: \(quoted(network))"
      return [22, 6443].map { rule(source, port: $0) }
    }
    let rules = target.platform == .ec2 ? toEverybody + toOperators : toEverybody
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

  private func rule(_ source: String, port: Int) -> String {
    "\n  - { IpProtocol: tcp, FromPort: \(port), ToPort: \(port), \(source) }"
  }
}

// MARK: - EC2

extension TargetTemplate {
  /// Whether the instance family has ARM processors: a1, or any with a "g" after the generation number.
  var isARM: Bool {
    let family = target.instanceType.value.prefix { $0 != "." }
    return family == "a1" || family.drop { !$0.isNumber }.contains("g")
  }

  private var machines: [StackTemplate.Resource] {
    let machine = isARM ? "arm64" : "amd64"
    return role("MachineRole", service: "ec2.amazonaws.com", policies: snapshotPolicy) + [
      .init(
        "MachineProfile", "AWS::IAM::InstanceProfile",
        properties: "Roles: [!Ref MachineRole]"),
      .init(
        "Machine", "AWS::EC2::LaunchTemplate",
        properties: """
          LaunchTemplateData:
            # Debian 12, in its newest release whenever a machine starts.
            ImageId: resolve:ssm:/aws/service/debian/release/12/latest/\(machine)
            InstanceType: \(quoted(target.instanceType.value))
            IamInstanceProfile: { Arn: !GetAtt MachineProfile.Arn }
            SecurityGroupIds: [!GetAtt Firewall.GroupId]
            # Pods are one hop further away, and get no credentials.
            MetadataOptions: { HttpTokens: required, HttpPutResponseHopLimit: 1 }
            BlockDeviceMappings:
              - DeviceName: /dev/xvda
                Ebs: { VolumeSize: \(target.diskSize), VolumeType: gp3, Encrypted: true }
            UserData:
              Fn::Base64: |
                #cloud-config
                users:
                  - name: admin
                    sudo: ALL=(ALL) NOPASSWD:ALL
                    shell: /bin/bash
                    ssh_authorized_keys: \(flowList(spec.authorizedKeys))
          """),
      group("Servers", "servers", size: target.servers),
    ] + (target.agents == 0 ? [] : [group("Agents", "agents", size: target.agents)])
  }

  private func group(_ resource: String, _ role: String, size: Int) -> StackTemplate.Resource {
    .init(
      resource, "AWS::AutoScaling::AutoScalingGroup",
      properties: """
        AutoScalingGroupName: \(group(role))
        # No DesiredCapacity: an update of the stack would set it, also while this site serves.
        MinSize: "0"
        MaxSize: "\(size)"
        LaunchTemplate:
          LaunchTemplateId: !Ref Machine
          Version: !GetAtt Machine.LatestVersionNumber
        VPCZoneIdentifier: \(subnets)
        Tags: [{ Key: Name, Value: \(quoted(group(role))), PropagateAtLaunch: true }]
        """)
  }

  /// The IAM policy that gives k3s access to snapshots if its configuration has no S3 keys.
  private var snapshotPolicy: String {
    target.snapshotBucket.map { bucket in
      """
      Policies:
        - PolicyName: snapshots
          PolicyDocument:
      \(BucketTemplate.policy(on: [bucket.value]).indented(by: 6))
      """
    } ?? ""
  }

  private func role(
    _ name: String, service: String, managed: [String] = [], policies: String = ""
  ) -> [StackTemplate.Resource] {
    let arns = managed.map { "  - !Sub arn:${AWS::Partition}:iam::aws:policy/\($0)" }
    let parts = [
      """
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: { Service: \(service) }
            Action: sts:AssumeRole
      """, arns.isEmpty ? "" : (["ManagedPolicyArns:"] + arns).joined(separator: "\n"), policies,
    ]
    return [
      .init(
        name, "AWS::IAM::Role",
        properties: parts.filter { !$0.isEmpty }.joined(separator: "\n"))
    ]
  }
}

// MARK: - EKS and ECS

extension TargetTemplate {
  private var eks: [StackTemplate.Resource] {
    role("ClusterRole", service: "eks.amazonaws.com", managed: ["AmazonEKSClusterPolicy"])
      + role(
        "NodeRole", service: "ec2.amazonaws.com",
        managed: [
          "AmazonEKSWorkerNodePolicy", "AmazonEKS_CNI_Policy", "AmazonEC2ContainerRegistryReadOnly",
        ]) + [
        .init(
          "Cluster", "AWS::EKS::Cluster",
          properties: """
            Name: \(name)
            Version: \(quoted(target.version?.value ?? ""))
            RoleArn: !GetAtt ClusterRole.Arn
            ResourcesVpcConfig: { SubnetIds: \(subnets) }
            """),
        .init(
          "Nodes", "AWS::EKS::Nodegroup",
          properties: """
            ClusterName: !Ref Cluster
            NodeRole: !GetAtt NodeRole.Arn
            Subnets: \(subnets)
            InstanceTypes: \(flowList([target.instanceType.value]))
            DiskSize: \(target.diskSize)
            # A failover gives it its size: aws eks update-nodegroup-config.
            ScalingConfig: { MinSize: 0, DesiredSize: 0, MaxSize: \(max(target.agents, 1)) }
            """),
      ]
  }

  private var ecs: [StackTemplate.Resource] {
    let execution = role(
      "ExecutionRole", service: "ecs-tasks.amazonaws.com",
      managed: ["service-role/AmazonECSTaskExecutionRolePolicy"])
    return execution + [
      .init("Cluster", "AWS::ECS::Cluster", properties: "ClusterName: \(name)")
    ]
      + target.services.flatMap { service in
        let resource = StackTemplate.letters(of: service.name)
        let ports = service.port.map { "\n    PortMappings: [{ ContainerPort: \($0) }]" } ?? ""
        return [
          StackTemplate.Resource(
            "\(resource)Task", "AWS::ECS::TaskDefinition",
            properties: """
              Family: \(name)-\(service.name)
              RequiresCompatibilities: [FARGATE]
              NetworkMode: awsvpc
              Cpu: "256"
              Memory: "512"
              ExecutionRoleArn: !GetAtt ExecutionRole.Arn
              ContainerDefinitions:
                - Name: \(quoted(service.name))
                  Image: \(quoted(service.image))\(ports)
              """),
          StackTemplate.Resource(
            "\(resource)Service", "AWS::ECS::Service",
            properties: """
              ServiceName: \(quoted(service.name))
              Cluster: !Ref Cluster
              TaskDefinition: !Ref \(resource)Task
              LaunchType: FARGATE
              # A failover gives it its size: aws ecs update-service --desired-count.
              DesiredCount: 0
              NetworkConfiguration:
                AwsvpcConfiguration:
                  AssignPublicIp: ENABLED
                  Subnets: \(subnets)
                  SecurityGroups: [!GetAtt Firewall.GroupId]
              """),
        ]
      }
  }
}

extension String {
  package func indented(by count: Int) -> String {
    let blanks = String(repeating: " ", count: count)
    return split(separator: "\n", omittingEmptySubsequences: false).map { blanks + $0 }
      .joined(separator: "\n")
  }
}
