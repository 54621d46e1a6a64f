import HelixModel
import HelixSpec

/// The services of an ECS target, behind one Network Load Balancer.
extension TargetTemplate {
  /// The service that each load balancer port forwards to.
  ///
  /// If several services use a port, the first is selected.
  package var listeners: [Int: String] {
    Dictionary(
      target.services.compactMap { service in
        (service.publicPort ?? service.port).map { ($0, service.name) }
      }
    ) { first, _ in first }
  }

  /// The load balancer's addresses, separated by spaces; nil if no service has a port.
  var balancerAddresses: String? {
    let addresses = subnetList.indices.map { "!Ref Address\($0 + 1)" }
    return listeners.isEmpty ? nil : "!Join [\" \", [\(addresses.joined(separator: ", "))]]"
  }

  var ecsResources: [StackTemplate.Resource] {
    role(
      "ExecutionRole", service: "ecs-tasks.amazonaws.com",
      managed: ["service-role/AmazonECSTaskExecutionRolePolicy"], policies: secretAccessPolicies)
      + [
        .init("Cluster", "AWS::ECS::Cluster", properties: "ClusterName: \(name)"),
        .init(
          "Logs", "AWS::Logs::LogGroup",
          properties: "LogGroupName: /ecs/\(name)\nRetentionInDays: 30"),
      ] + loadBalancerResources
      + target.services.flatMap { [taskDefinition(of: $0)] + serviceResources($0) }
  }

  private var secretAccessPolicies: [(name: String, document: String)] {
    let references = Set(target.services.flatMap(\.secrets.values)).sorted()
    let kinds = [("ssm", "ssm:GetParameters"), ("secretsmanager", "secretsmanager:GetSecretValue")]
    let statements = kinds.compactMap { service, action -> String? in
      // A secret's ARN may be followed by a JSON key and a version.
      let arns = references.map { $0.split(separator: ":", omittingEmptySubsequences: false) }
        .filter { $0.count > 2 && $0[2] == service }.map { $0.prefix(7).joined(separator: ":") }
      return arns.isEmpty ? nil : "Action: \(action)\nResource: \(flowList(arns.uniqued()))"
    }
    return statements.isEmpty ? [] : [("secrets", policy(statements))]
  }

  /// The resources for the load balancer and its Elastic IP addresses.
  ///
  /// Fixed addresses let the target use a simple A record, like the other platforms.
  private var loadBalancerResources: [StackTemplate.Resource] {
    guard !listeners.isEmpty else { return [] }
    let addresses = subnetList.indices.map {
      StackTemplate.Resource("Address\($0 + 1)", "AWS::EC2::EIP", properties: "Domain: vpc")
    }
    let mappings = subnetList.enumerated().map {
      "\n  - { SubnetId: \($1), AllocationId: !GetAtt Address\($0 + 1).AllocationId }"
    }
    let balancer = StackTemplate.Resource(
      "Balancer", "AWS::ElasticLoadBalancingV2::LoadBalancer",
      properties: """
        Type: network
        Scheme: internet-facing
        SubnetMappings:\(mappings.joined())
        # Every address must answer, also in a zone without a task.
        LoadBalancerAttributes: [{ Key: load_balancing.cross_zone.enabled, Value: "true" }]
        """)
    return addresses + [balancer]
  }

  private func taskDefinition(of service: AWSSpec.Service) -> StackTemplate.Resource {
    func variables(_ key: String, _ field: String, _ values: [String: String]) -> String {
      let items = values.sorted { $0.key < $1.key }.map {
        "\n      - { Name: \(quoted($0)), \(field): \(quoted($1)) }"
      }
      return items.isEmpty ? "" : "\n    \(key):\(items.joined())"
    }
    let further =
      (service.port.map { "\n    PortMappings: [{ ContainerPort: \($0) }]" } ?? "")
      + variables("Environment", "Value", service.environment)
      + variables("Secrets", "ValueFrom", service.secrets)
    return .init(
      "\(AWSSpec.logicalID(of: service.name))Task", "AWS::ECS::TaskDefinition",
      properties: """
        Family: \(name)-\(service.name)
        RequiresCompatibilities: [FARGATE]
        NetworkMode: awsvpc
        Cpu: "\(service.cpu)"
        Memory: "\(service.memory)"
        ExecutionRoleArn: !GetAtt ExecutionRole.Arn
        ContainerDefinitions:
          - Name: \(quoted(service.name))
            Image: \(quoted(service.image))\(further)
            LogConfiguration:
              LogDriver: awslogs
              Options:
                awslogs-group: !Ref Logs
                awslogs-region: !Ref AWS::Region
                awslogs-stream-prefix: \(quoted(service.name))
        """)
  }

  private func serviceResources(_ service: AWSSpec.Service) -> [StackTemplate.Resource] {
    let resource = AWSSpec.logicalID(of: service.name)
    var own = StackTemplate.Resource(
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
        """)
    guard let port = service.port, listeners[service.publicPort ?? port] == service.name else {
      return [own]
    }
    // Name the listener after its port, so that renaming a service keeps the listener. CloudFormation would otherwise
    // create the new listener before deleting the old listener, and a port allows only one.
    let listener = "Listener\(service.publicPort ?? port)"
    // ECS rejects a target group that has no load balancer yet.
    own.attributes = ["DependsOn: \(listener)"]
    own.properties += """

      HealthCheckGracePeriodSeconds: 300
      LoadBalancers:
        - { ContainerName: \(quoted(service.name)), ContainerPort: \(port), TargetGroupArn: !Ref \(resource)Targets }
      """
    return [
      .init(
        "\(resource)Targets", "AWS::ElasticLoadBalancingV2::TargetGroup",
        properties: "TargetType: ip\nProtocol: TCP\nPort: \(port)\nVpcId: \(vpc)"),
      .init(
        listener, "AWS::ElasticLoadBalancingV2::Listener",
        properties: """
          LoadBalancerArn: !Ref Balancer
          Protocol: TCP
          Port: \(service.publicPort ?? port)
          DefaultActions: [{ Type: forward, TargetGroupArn: !Ref \(resource)Targets }]
          """), own,
    ]
  }
}
