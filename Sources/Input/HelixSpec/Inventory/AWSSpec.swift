package import HelixModel

/// The AWS failover targets as `inventory/aws.yaml` declares them.
package struct AWSSpec: Sendable {
  /// The AWS service on which a target runs.
  package enum Platform: String, Sendable, CaseIterable {
    /// The k3s cluster on EC2, restored from an etcd snapshot.
    case ec2
    /// EKS, restored with Velero.
    case eks
    /// Individual services on ECS.
    case ecs
  }

  package struct Target: Sendable {
    package static let defaultInstanceType = "t3.large"
    package static let defaultServers = 1
    package static let defaultAgents = 0
    package static let defaultDiskSize = 40
    package static let defaultPorts = [80, 443]
    package static let defaultStorageClasses = ["local-path"]

    package var name: Located<String>
    package var region: Located<String>
    /// The EC2 instance type: `t3.large`.
    package var instanceType: Located<String>
    package var servers: Int
    package var agents: Int
    /// The bucket that holds etcd snapshots.
    @Indirect package var snapshotBucket: Located<String>?
    /// The bucket that holds Velero's backups.
    @Indirect package var veleroBucket: Located<String>?
    package var platform: Platform
    /// The Kubernetes minor version of an EKS target; nil means the cluster's k3s version.
    @Indirect package var version: Located<String>?
    /// The maximum age of the newest snapshot, in seconds; nil for no limit.
    package var recoveryPointObjective: Int?
    /// The disk size of each machine, in GiB.
    package var diskSize = Target.defaultDiskSize
    /// The existing network to use; if nil, a new network is created for the target.
    @Indirect package var network: Network?
    /// TCP ports that are open to the internet.
    package var ports = Target.defaultPorts
    /// The playbook that prepares the machines of an EC2 target before k3s is installed.
    @Indirect package var preparationPlaybook: Located<String>?
    @Indirect package var k3s = K3sOverrides()
    /// The local command that adapts the cluster to a site before pods are scheduled.
    @Indirect package var hook: Located<String>?
    /// Local commands that must succeed before traffic is switched to the target.
    package var checks: [Located<String>] = []
    @Indirect package var dns: DNSRecord?
    /// The Deployments to keep stopped during a failover drill, as `namespace/name`, in addition to the built-in list.
    package var deploymentsStoppedInDrills: [Located<String>] = []
    /// The networks outside the cluster that pods may reach during a drill at an EC2 target.
    package var drillEgress: [String] = []
    /// Whether the applications of a drill may reach production.
    package var acceptsUnisolatedDrills = false
    /// The restore settings for node-bound volumes; nil if their data is not restored on failover or failback.
    @Indirect package var restore: Restore?
    /// The minimum and maximum size of the elastic agent group; nil if autoscaling is disabled.
    package var autoscale: ClosedRange<Int>?
    /// The files and directories that are applied to an EKS target before the restore.
    package var manifests: [String] = []
    /// The primary site's storage classes to map to EBS on an EKS target.
    package var storageClasses = Target.defaultStorageClasses
    /// The services of an ECS target.
    package var services: [Service] = []

    /// Whether the target can become the active site.
    package var isSite: Bool { platform == .ec2 || platform == .eks && restore != nil }

    package init(
      name: Located<String>, region: Located<String>, instanceType: Located<String>,
      servers: Int, agents: Int, snapshotBucket: Located<String>? = nil,
      veleroBucket: Located<String>? = nil, platform: Platform = .ec2,
      version: Located<String>? = nil
    ) {
      self.name = name
      self.region = region
      self.instanceType = instanceType
      self.servers = servers
      self.agents = agents
      self.snapshotBucket = snapshotBucket
      self.veleroBucket = veleroBucket
      self.platform = platform
      self.version = version
    }
  }

  /// The k3s settings that differ at an EC2 target; a null value removes a setting.
  package struct K3sOverrides: Sendable {
    package var config = Mapping()
    package var serverConfig = Mapping()
    package var agentConfig = Mapping()

    package init() {}

    package var entries: [Mapping.Entry] {
      config.entries + serverConfig.entries + agentConfig.entries
    }

    package func settings(of role: K3sNodeRole) -> Mapping {
      config.merging(role == .server ? serverConfig : agentConfig)
    }

    /// Returns why a target cannot override a setting; nil if it can.
    package static func reasonToKeep(_ key: String) -> String? {
      switch key {
      case "token", "token-file", "agent-token", "agent-token-file":
        "the snapshot is encrypted with the cluster's token, and contains the agents' token"
      case "cluster-cidr", "service-cidr", "cluster-dns", "cluster-domain":
        "the addresses and certificates in the snapshot depend on it"
      case "secrets-encryption", "secrets-encryption-provider":
        "both sites must be able to read the Secrets in each other's snapshots"
      case "etcd-s3", "etcd-s3-bucket", "etcd-s3-folder":
        "a failback must find the target's snapshots"
      default: nil
      }
    }
  }

  /// An existing VPC and its subnets.
  package struct Network: Sendable, Hashable {
    package var vpc: String
    package var subnets: [String]

    package init(vpc: String, subnets: [String]) {
      self.vpc = vpc
      self.subnets = subnets
    }
  }

  /// The method that switches traffic to another site.
  package enum DNSRecord: Sendable, Hashable {
    /// An A record in a Route 53 zone, and its addresses while the primary site is active.
    case route53(zone: String, name: String, home: [String])
    /// A local command that receives the addresses in its environment.
    case command(String)
  }

  /// The settings for restoring node-bound volumes after a failover or failback.
  package struct Restore: Sendable, Hashable {
    package static let defaultVeleroNamespace = "velero"

    package enum Method: Sendable, Hashable {
      /// The backups of a Velero Schedule.
      case velero(schedule: String, namespace: String)
      /// Local commands for restoring and creating backups.
      case commands(restore: String, backup: String)
    }

    package var method: Method
    /// The `namespace/name` of the claims that are not restored.
    package var excludedClaims: [String]
    /// The `namespace/name` of further workloads to pause during the restore.
    package var pausedWorkloads: [String]
    /// The namespaces that fail over to an EKS target; empty for the whole cluster.
    package var namespaces: [String] = []

    package init(_ method: Method, excluded: [String] = [], paused: [String] = []) {
      self.method = method
      self.excludedClaims = excluded
      self.pausedWorkloads = paused
    }
  }

  /// A container that ECS runs on Fargate.
  package struct Service: Sendable, Hashable {
    package static let defaultCount = 1
    package static let defaultCPU = 256
    package static let defaultMemory = 512

    package var name: String
    package var image: String
    package var port: Int?
    /// The load balancer's port; nil uses the container's port.
    package var publicPort: Int?
    /// The number of tasks during a failover.
    package var count = Service.defaultCount
    /// The CPU allocation, in 1/1024 of a vCPU.
    package var cpu = Service.defaultCPU
    /// The memory allocation, in MiB.
    package var memory = Service.defaultMemory
    package var environment: [String: String] = [:]
    /// Maps each environment variable to the ARN of the secret or parameter that holds its value.
    package var secrets: [String: String] = [:]

    package init(name: String, image: String, port: Int?) {
      self.name = name
      self.image = image
      self.port = port
    }
  }

  package var targets: [Target]
  /// The only AWS account that helix-infra may change; nil allows any account.
  package var account: Located<String>?
  /// The region of resources that belong to no target.
  package var region: Located<String>?
  /// Public SSH keys that may log in to the machines.
  package var authorizedKeys: [String] = []
  /// The networks allowed to access SSH and the Kubernetes API.
  package var allowedNetworks: [String] = []
  /// The S3 buckets created and retained by a separate CloudFormation stack.
  package var buckets: [Located<String>] = []

  package init(targets: [Target], account: Located<String>? = nil) {
    self.targets = targets
    self.account = account
  }
}

extension AWSSpec {
  /// Converts a name to a CloudFormation logical ID: letters and digits, with each word capitalized.
  package static func logicalID(of name: String) -> String {
    name.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
      .map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
  }
}
