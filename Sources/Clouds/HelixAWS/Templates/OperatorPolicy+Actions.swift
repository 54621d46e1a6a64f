// MARK: - Requests sent by helix-infra

extension OperatorPolicy {
  /// The permissions to preview, deploy and delete stacks, to read the vCPU quota, and to check removed targets.
  ///
  /// DescribeStacks without a stack name also needs `ListStacks` (botocore's description of `StackName`), and
  /// `aws cloudformation deploy` calls GetTemplateSummary (awscli/customizations/cloudformation/deployer.py).
  static let stackPermissions: Permissions = [
    .anyResource: [
      "autoscaling:Describe*", "cloudformation:DescribeStacks", "cloudformation:ListStacks",
      "ec2:Describe*", "ecs:DescribeClusters", "ecs:ListClusters", "servicequotas:GetServiceQuota",
    ],
    .stacks: [
      "cloudformation:*ChangeSet", "cloudformation:DeleteStack", "cloudformation:Describe*",
      "cloudformation:GetTemplate*", "cloudformation:TagResource",
    ],
  ]

  /// The permissions for the schedules of `DrillDeadline`; its tags need only the permissions of the groups' types.
  static let drillPermissions: Permissions = [.schedules: ["scheduler:*Schedule"]]

  static let machinePermissions: Permissions = [
    .groups: [
      "autoscaling:SetDesiredCapacity", "autoscaling:SuspendProcesses",
      "autoscaling:TerminateInstanceInAutoScalingGroup", "autoscaling:UpdateAutoScalingGroup",
    ],
    .instances: [
      "ec2:CreateTags", "ec2:GetConsoleOutput", "ec2:StartInstances", "ec2:StopInstances",
    ],
  ]

  /// The permissions to snapshot disks, and for the command in `failover status` that deletes a snapshot.
  ///
  /// CreateSnapshot cannot be limited to the cluster, because the disks of its instances have no tags.
  static let diskSnapshotPermissions: Permissions = [
    .anyResource: ["ec2:CreateSnapshot"], .diskTags: ["ec2:CreateTags"],
    .keptDisks: ["ec2:DeleteSnapshot"],
  ]

  /// The permission for the command in `failover status` that deletes a retained volume of an EKS target.
  static let volumePermissions: Permissions = [.keptDisks: ["ec2:DeleteVolume"]]

  static let bucketPermissions: Permissions = [
    .snapshots: ["s3:GetObject", "s3:ListBucket"],
    .clusterRecord: ["s3:DeleteObject", "s3:PutObject"],
  ]

  static let dnsPermissions: Permissions = [
    .dns: [
      "route53:ChangeResourceRecordSets", "route53:GetChange", "route53:ListResourceRecordSets",
    ]
  ]
}

// MARK: - Requests sent by CloudFormation

extension OperatorPolicy {
  /// The permissions that CloudFormation needs to manage each resource type on the operator's behalf.
  ///
  /// They come from "handlers" in each type's resource schema (cfn-lint 1.64). Permissions for properties that the
  /// templates never set are omitted. The `Describe` actions of EC2 and Auto Scaling are in `stackPermissions`.
  static let permissionsByResourceType: [String: Permissions] = [
    "AWS::EC2::VPC": permissionsWithTagging(
      "ec2:CreateVpc", "ec2:DeleteVpc", "ec2:ModifyVpcAttribute"),
    "AWS::EC2::InternetGateway": permissionsWithTagging(
      "ec2:CreateInternetGateway", "ec2:DeleteInternetGateway"),
    "AWS::EC2::VPCGatewayAttachment": [
      .viaCloudFormation: ["ec2:AttachInternetGateway", "ec2:DetachInternetGateway"]
    ],
    "AWS::EC2::RouteTable": permissionsWithTagging("ec2:CreateRouteTable", "ec2:DeleteRouteTable"),
    "AWS::EC2::Route": [
      .viaCloudFormation: ["ec2:CreateRoute", "ec2:DeleteRoute", "ec2:ReplaceRoute"]
    ],
    "AWS::EC2::Subnet": permissionsWithTagging(
      "ec2:CreateSubnet", "ec2:DeleteSubnet", "ec2:ModifySubnetAttribute"),
    "AWS::EC2::SubnetRouteTableAssociation": [
      .viaCloudFormation: [
        "ec2:AssociateRouteTable", "ec2:DisassociateRouteTable", "ec2:ReplaceRouteTableAssociation",
      ]
    ],
    "AWS::EC2::SecurityGroup": permissionsWithTagging(
      "ec2:AuthorizeSecurityGroup*", "ec2:CreateSecurityGroup", "ec2:DeleteSecurityGroup",
      "ec2:RevokeSecurityGroup*"),
    "AWS::EC2::SecurityGroupIngress": [
      .viaCloudFormation: [
        "ec2:AuthorizeSecurityGroup*", "ec2:RevokeSecurityGroup*",
        "ec2:UpdateSecurityGroupRuleDescriptionsIngress",
      ]
    ],
    "AWS::EC2::LaunchTemplate": permissionsWithTagging(
      "ec2:CreateLaunchTemplate*", "ec2:DeleteLaunchTemplate"),
    // Auto Scaling checks that the caller could launch the template's instances (Amazon EC2 Auto Scaling User Guide,
    // "Launch template support").
    "AWS::AutoScaling::AutoScalingGroup": [
      .groups: [
        "autoscaling:CreateAutoScalingGroup", "autoscaling:CreateOrUpdateTags",
        "autoscaling:DeleteAutoScalingGroup", "autoscaling:DeleteTags",
        "autoscaling:ResumeProcesses", "autoscaling:SuspendProcesses",
        "autoscaling:UpdateAutoScalingGroup",
      ],
      .anyResource: ["ec2:RunInstances"], .images: ["ssm:GetParameter*"], .roles: ["iam:PassRole"],
      .serviceRoles: ["iam:CreateServiceLinkedRole"],
    ],
    "AWS::IAM::Role": [
      .roles: [
        "iam:AttachRolePolicy", "iam:CreateRole", "iam:DeleteRole", "iam:DeleteRolePolicy",
        "iam:DetachRolePolicy", "iam:Get*", "iam:List*", "iam:PutRolePolicy", "iam:TagRole",
        "iam:UntagRole",
      ]
    ],
    "AWS::IAM::InstanceProfile": [
      .roles: [
        "iam:AddRoleToInstanceProfile", "iam:CreateInstanceProfile", "iam:DeleteInstanceProfile",
        "iam:Get*", "iam:PassRole", "iam:RemoveRoleFromInstanceProfile",
      ]
    ],
    // The operator needs the access key actions, because no template creates the backup user's key.
    "AWS::IAM::User": [
      .backupUser: [
        "iam:CreateAccessKey", "iam:CreateUser", "iam:DeleteAccessKey", "iam:DeleteUser",
        "iam:DeleteUserPolicy", "iam:Get*", "iam:List*", "iam:PutUserPolicy", "iam:TagUser",
        "iam:UntagUser",
      ]
    ],
    // DeleteBucket is needed only to roll back a failed stack creation. The wildcard actions grant no access to
    // objects, because a bucket's ARN does not match its objects.
    "AWS::S3::Bucket": [
      .buckets: [
        "s3:CreateBucket", "s3:DeleteBucket", "s3:Get*", "s3:List*",
        "s3:PutBucketPublicAccessBlock", "s3:PutBucketTagging", "s3:PutBucketVersioning",
        "s3:PutEncryptionConfiguration", "s3:PutLifecycleConfiguration", "s3:TagResource",
        "s3:UntagResource",
      ]
    ],
    // The operator administers the EKS and ECS clusters, and gets all actions on them.
    "AWS::EKS::Cluster": [
      .anyResource: ["eks:CreateCluster", "eks:DescribeClusterVersions"], .eks: ["eks:*"],
      .roles: ["iam:PassRole"],
      .serviceRoles: ["iam:CreateServiceLinkedRole", "iam:GetRole"],
    ],
    "AWS::EKS::Nodegroup": [
      .anyResource: ["ec2:RunInstances"], .eks: ["eks:*"], .roles: ["iam:PassRole"],
      .serviceRoles: ["iam:CreateServiceLinkedRole", "iam:GetRole"],
      .viaCloudFormation: ["ec2:CreateTags", "ec2:DeleteTags"],
    ],
    "AWS::EKS::PodIdentityAssociation": [.eks: ["eks:*"], .roles: ["iam:PassRole", "iam:Get*"]],
    "AWS::SecretsManager::Secret": [.joinScripts: ["secretsmanager:*"]],
    "AWS::Logs::LogGroup": [.anyResource: ["logs:DescribeLogGroups"], .logs: ["logs:*"]],
    "AWS::EC2::EIP": permissionsWithTagging(
      "ec2:AllocateAddress", "ec2:DisassociateAddress", "ec2:ReleaseAddress"),
    "AWS::ElasticLoadBalancingV2::LoadBalancer": loadBalancerPermissions,
    "AWS::ElasticLoadBalancingV2::TargetGroup": loadBalancerPermissions,
    "AWS::ElasticLoadBalancingV2::Listener": loadBalancerPermissions,
    "AWS::ECS::Cluster": [
      .anyResource: ["ecs:ListServices", "elasticloadbalancing:DescribeTargetHealth"],
      .ecs: ["ecs:*"],
      .serviceRoles: ["iam:CreateServiceLinkedRole"],
    ],
    "AWS::ECS::TaskDefinition": [
      .anyResource: ["ecs:DeregisterTaskDefinition", "ecs:DescribeTaskDefinition"],
      .ecs: ["ecs:*"], .roles: ["iam:PassRole"],
    ],
    "AWS::ECS::Service": [.ecs: ["ecs:*"], .roles: ["iam:PassRole"]],
  ]

  /// The permissions for load balancers.
  ///
  /// They cannot be restricted by resource name, because CloudFormation shortens the names.
  private static let loadBalancerPermissions: Permissions = [
    .viaCloudFormation: ["elasticloadbalancing:*"], .serviceRoles: ["iam:CreateServiceLinkedRole"],
  ]

  /// Returns permissions for the given EC2 actions and for tagging.
  ///
  /// CloudFormation copies the stack's tags to these resources.
  private static func permissionsWithTagging(_ actions: String...) -> Permissions {
    [.viaCloudFormation: actions + ["ec2:CreateTags", "ec2:DeleteTags"]]
  }
}
