import HelixModel
import HelixSpec

/// The machines of an EC2 target.
extension TargetTemplate {
  /// Whether the instance type has an ARM processor.
  ///
  /// The ARM families are a1 and all families with a "g" after the generation number.
  package var isARM: Bool {
    let family = target.instanceType.value.prefix { $0 != "." }
    return family == "a1" || family.drop { !$0.isNumber }.contains("g")
  }

  /// The name of the secret that stores the join script for elastic instances.
  package var joinSecret: String { "\(name)-join" }

  var machineResources: [StackTemplate.Resource] {
    let snapshots =
      target.snapshotBucket.map { [("snapshots", BucketTemplate.policy(on: [$0.value]))] } ?? []
    // "Machine" launches the servers, or the agents if the servers need the autoscaler's permissions. Renaming it would
    // delete the role of existing instances.
    let (servers, agents) = target.autoscale == nil ? ("Machine", "Agent") : ("Server", "Machine")
    var resources = launchTemplate("Machine", policies: servers == "Machine" ? snapshots : [])
    if agents == "Agent", target.agents > 0 { resources += launchTemplate(agents, policies: []) }
    if let limits = target.autoscale {
      let scope =
        "Resource: !Sub arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}"
        + ":autoScalingGroup:*:autoScalingGroupName/\(groupName(ElasticGroup.name))"
      resources += launchTemplate("Server", policies: snapshots + [autoscalerPolicy(scope: scope)])
      resources += elasticGroupResources(maximum: limits.upperBound)
    }
    resources.append(
      autoScalingGroup(
        "Servers", "servers", size: target.servers,
        from: servers))
    return resources
      + (target.agents == 0
        ? [] : [autoScalingGroup("Agents", "agents", size: target.agents, from: agents)])
  }

  private func elasticGroupResources(maximum: Int) -> [StackTemplate.Resource] {
    let secret = StackTemplate.Resource(
      "JoinScript", "AWS::SecretsManager::Secret",
      properties: """
        Name: \(joinSecret)
        Description: The script that joins an instance of the elastic group; a failover sets it
        """)
    let read = policy(["Action: secretsmanager:GetSecretValue\nResource: !Ref JoinScript"])
    let join = renderScript(.awsFetchJoinScript(region: target.region.value, secret: joinSecret))
    // While the group is empty, cluster-autoscaler uses these tags to predict the properties of a new node.
    let node = "k8s.io/cluster-autoscaler/node-template"
    let tags =
      ElasticGroup.discoveryTags(of: name).map { ($0, "true") } + [
        ("\(node)/label/\(ElasticGroup.key)", "true"),
        ("\(node)/taint/\(ElasticGroup.key)", "true:NoSchedule"),
        ("\(node)/resources/ephemeral-storage", "\(target.diskSize * 8 / 10)Gi"),
      ]
    return [secret]
      + launchTemplate(
        "Elastic", policies: [("join", read)], config: "\nruncmd:\n  - |\n\(join.indented(by: 4))")
      + [
        autoScalingGroup(
          "ElasticAgents", ElasticGroup.name, size: maximum, from: "Elastic", tags: tags)
      ]
  }

  /// Returns a launch template with its own role; `config` is additional cloud-config.
  private func launchTemplate(
    _ resource: String, policies: [(name: String, document: String)], config: String = ""
  ) -> [StackTemplate.Resource] {
    let userData = """
      #cloud-config
      users:
        - name: admin
          sudo: ALL=(ALL) NOPASSWD:ALL
          shell: /bin/bash
          ssh_authorized_keys: \(flowList(spec.authorizedKeys))\(config)
      """
    return role("\(resource)Role", service: "ec2.amazonaws.com", policies: policies) + [
      .init(
        "\(resource)Profile", "AWS::IAM::InstanceProfile",
        properties: "Roles: [!Ref \(resource)Role]"),
      .init(
        resource, "AWS::EC2::LaunchTemplate",
        properties: """
          LaunchTemplateData:
            # Debian 12, in its newest release whenever a machine starts.
            ImageId: resolve:ssm:/aws/service/debian/release/12/latest/\(isARM ? "arm64" : "amd64")
            InstanceType: \(quoted(target.instanceType.value))
            IamInstanceProfile: { Arn: !GetAtt \(resource)Profile.Arn }
            SecurityGroupIds: [!GetAtt Firewall.GroupId]
            # Pods are one hop further away, and get no credentials.
            MetadataOptions: { HttpTokens: required, HttpPutResponseHopLimit: 1 }
            BlockDeviceMappings:
              - DeviceName: /dev/xvda
                Ebs: { VolumeSize: \(target.diskSize), VolumeType: gp3, Encrypted: true }
            UserData:
              Fn::Base64: |
          \(userData.indented(by: 6))
          """),
    ]
  }

  private func autoScalingGroup(
    _ resource: String, _ role: String, size: Int, from template: String,
    tags: [(String, String)] = []
  ) -> StackTemplate.Resource {
    let further = tags.map {
      ", { Key: \(quoted($0)), Value: \(quoted($1)), PropagateAtLaunch: false }"
    }
    return .init(
      resource, "AWS::AutoScaling::AutoScalingGroup",
      properties: """
        AutoScalingGroupName: \(groupName(role))
        # No DesiredCapacity: an update of the stack would set it, also while this site serves.
        MinSize: "0"
        MaxSize: "\(size)"
        LaunchTemplate:
          LaunchTemplateId: !Ref \(template)
          Version: !GetAtt \(template).LatestVersionNumber
        VPCZoneIdentifier: \(subnets)
        Tags: [{ Key: Name, Value: \(quoted(groupName(role))), PropagateAtLaunch: true }\(further.joined())]
        """)
  }
}
