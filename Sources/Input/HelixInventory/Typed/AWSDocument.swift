internal import HelixModel
import HelixSpec

/// The schema and parser of aws.yaml, which declares the failover targets.
enum AWSDocument {
  static let schema = Schema.fields([
    .optional(
      "version", .integer(2...2),
      "The format version of this file. It can be omitted."),
    .optional(
      "account", .text(example: "\"123456789012\""),
      "The ID of the AWS account that helix-infra may change. Credentials for any"
        + " other account are refused. If unset, any account is accepted."),
    .optional(
      "region", .text(example: "eu-central-1"),
      "The region of `buckets`, and of targets that do not set their own. If unset,"
        + " the buckets are created in the region of the first target."),
    .optional(
      "authorized-keys", .list(of: .text(example: "ssh-ed25519 AAAA…")),
      "The SSH public keys that may log in to the instances. An `ec2` target needs at"
        + " least one."),
    .optional(
      "allow", .list(of: .text(example: "203.0.113.0/24")),
      "The networks, in CIDR notation, that may reach SSH and the Kubernetes API"
        + " on the instances. An `ec2` target needs at least one. If the list has"
        + " public IPv4 networks, only those may reach the API of an `eks` target."),
    .optional(
      "buckets", .list(of: .text(example: "helix-etcd")),
      "The S3 buckets to create. helix-infra never deletes them."),
    .required("targets", .mapping(of: targetSchema), "The failover targets, keyed by name."),
  ])

  private static let targetSchema = Schema.fields([
    .optional(
      "region", .text(example: "eu-central-1"),
      "The AWS region of the target. Defaults to the top-level `region`; one of the"
        + " two must be set."),
    .required(
      "platform", .enumeration(AWSSpec.Platform.allCases.map(\.rawValue)),
      "The AWS service that the target uses. `ec2` restores the k3s cluster from an"
        + " etcd snapshot. `eks` restores some namespaces into an EKS cluster with Velero."
        + " `ecs` runs stateless containers on Fargate, without stopping the cluster."),
    .optional(
      "version", .text(example: "\"1.35\""),
      "The Kubernetes minor version of an `eks` target. It is required for `eks` and"
        + " not allowed for `ec2`."),
    .optional(
      "instance-type", .text(example: "t3.large"), "The EC2 instance type.",
      default: .text(AWSSpec.Target.defaultInstanceType)),
    .optional(
      "servers", .integer(1...7), "The number of servers that an `ec2` target starts.",
      default: .integer(AWSSpec.Target.defaultServers)),
    .optional(
      "agents", .integer(0...1000),
      "The number of agents that an `ec2` target starts, or the number of"
        + " fixed nodes of an `eks` target (at least 1).",
      default: .integer(AWSSpec.Target.defaultAgents)
    ),
    .optional(
      "snapshot-bucket", .text(example: "helix-etcd"),
      "The S3 bucket that contains the etcd snapshots. It is required for an `ec2`"
        + " target."),
    .optional(
      "velero-bucket", .text(example: "helix-velero"),
      "The S3 bucket that contains the Velero backups. Velero at an `eks` target gets access to it."
    ),
    .optional(
      "rpo", .duration,
      "The recovery point objective (RPO). `failover status` fails if the newest"
        + " etcd snapshot is older than this. If unset, the age is not checked."),
    .optional(
      "disk-size", .integer(8...16_384), "The disk size of each instance, in GiB.",
      default: .integer(AWSSpec.Target.defaultDiskSize)),
    .optional(
      "network",
      .fields([
        .required("vpc", .text(example: "vpc-0a1b2c3d"), "The ID of an existing VPC."),
        .required(
          "subnets", .list(of: .text(example: "subnet-0a1b2c3d")),
          "The IDs of the subnets for the instances. The subnets must assign public IP"
            + " addresses."),
      ]),
      "An existing VPC and subnets to use. If unset, helix-infra creates a VPC for"
        + " the target."),
    .optional(
      "ports", .list(of: .integer(1...65_535)),
      "The TCP ports that are open to the internet. A drill at an `ec2`"
        + " or `eks` target opens them only to the networks under `allow`.",
      default: .list(of: AWSSpec.Target.defaultPorts.map { .integer($0) })),
    .optional(
      "prepare", .text(example: "playbooks/prepare.yaml"),
      "The playbook that prepares the instances of an `ec2` target before k3s is installed,"
        + " in a failover and in a drill."),
    .optional(
      "k3s", k3sSchema,
      "The k3s settings that differ at an `ec2` target. Each value replaces the one from"
        + " cluster.yaml or `k3s_config`, and `null` removes the setting."),
    .optional(
      "hook", .text(example: "scripts/configure-site"),
      "A command that adapts the restored cluster, such as its pod network, before"
        + " pods are scheduled. An `ec2` target uses it in each failover, failback and"
        + " drill. It runs on this machine with `$KUBECONFIG` and `$HELIX_SITE` set."),
    .optional(
      "checks", .list(of: .text(example: "curl -fsS https://example.org/healthz")),
      "Health check commands that run on this machine and must succeed"
        + " before traffic is switched to the target. `$HELIX_ADDRESSES` contains"
        + " the site's addresses, and `$HELIX_ADDRESS` contains the first one."),
    .optional(
      "dns",
      .either(
        .fields([
          .required(
            "command", .text(example: "scripts/move-dns"),
            "The command that updates DNS. It runs on this machine, with the new addresses"
              + " in `$HELIX_ADDRESSES` and the name of the site in `$HELIX_SITE`.")
        ]),
        .fields([
          .required(
            "zone", .text(example: "Z0123456789ABCDEFGHIJ"), "The ID of the Route 53 hosted zone."),
          .required(
            "name", .text(example: "app.example.org"), "The name of the A record to update."),
          .required(
            "home", .list(of: .text(example: "203.0.113.7")),
            "The addresses of the A record while the primary site is active."),
        ])),
      "How traffic is switched to the active site: with a Route 53 record or with a"
        + " command. If unset, helix-infra does not change DNS."),
    .optional(
      "quiet", .list(of: .text(example: "shop/mailer")),
      "Additional workloads, each as `NAMESPACE/NAME`, that a failover drill must"
        + " not start."),
    .optional(
      "drill-egress", .list(of: .text(example: "198.51.100.7/32")),
      "The networks outside the cluster, in CIDR notation, that pods may reach during a"
        + " drill at an `ec2` target."),
    .optional(
      "unisolated-drills", .bool,
      "Whether a drill may reach production. `eks` and `ecs` drills require `true`. With `true`,"
        + " an `ec2` drill does not stop workloads that use host networking or network volumes.",
      default: .bool(false)),
    .optional(
      "restore", restoreSchema,
      "How a failover, failback or drill restores node-bound volumes, such as local-path."
        + " Set either `velero`, or both `command` and `backup`. If unset, no volume is restored."),
    .optional(
      "autoscale",
      .fields([
        .optional(
          "min", .integer(0...1000), "The minimum number of instances while the target is active.",
          default: .integer(0)),
        .required("max", .integer(1...1000), "The maximum number of instances."),
      ]),
      "Extra agents that cluster-autoscaler adds and removes at an `ec2` or `eks` target."
        + " Only pods that tolerate the taint `helix.infra/elastic` run on these agents."),
    .optional(
      "manifests", .list(of: .text(example: "playbooks/eks")),
      "The files and directories that kubectl applies to an `eks` target, in this order,"
        + " before the restore. They must install Velero and its schedule. Files that"
        + " are encrypted with SOPS are decrypted first."),
    .optional(
      "storage-classes", .list(of: .text(example: "local-path")),
      "The storage classes of the primary site that an `eks` target maps to EBS volumes.",
      default: .list(of: AWSSpec.Target.defaultStorageClasses.map { .text($0) })),
    .optional(
      "services", .mapping(of: serviceSchema),
      "The services that an `ecs` target runs, keyed by name."),
  ])

  private static let k3sSchema = Schema.fields([
    .optional("config", .openMapping, "Settings for the k3s config.yaml of all instances."),
    .optional("server-config", .openMapping, "Settings for servers. They override `config`."),
    .optional("agent-config", .openMapping, "Settings for agents. They override `config`."),
  ])

  private static let restoreSchema = Schema.fields([
    .optional(
      "velero",
      .fields([
        .required(
          "schedule", .text(example: "daily"),
          "The Velero Schedule whose newest backup is restored. New backups use its template."),
        .optional(
          "namespace", .text(example: "velero"), "The namespace in which Velero runs.",
          default: .text(AWSSpec.Restore.defaultVeleroNamespace)),
      ]), "Restores the volumes from Velero's file system backups."),
    .optional(
      "command", .text(example: "scripts/restic-volumes restore"),
      "The command that restores the empty claims in `$HELIX_CLAIMS`. It runs on this machine"
        + " with `$KUBECONFIG` set. `$HELIX_BACKUP` is the name of the backup, or `latest`."),
    .optional(
      "backup", .text(example: "scripts/restic-volumes backup"),
      "The command that takes a final backup in a planned failover or a failback. It runs like"
        + " `command`, and must save the claims in `$HELIX_CLAIMS` as backup `$HELIX_BACKUP`."),
    .optional(
      "namespaces", .list(of: .text(example: "shop")),
      "The namespaces to restore. It is required for `eks` and not allowed for `ec2`."),
    .optional(
      "exclude", .list(of: .text(example: "monitoring/prometheus-data")),
      "The PersistentVolumeClaims whose data is not restored, each as `NAMESPACE/NAME`."),
    .optional(
      "pause", .list(of: .text(example: "cnpg-system/cnpg-controller-manager")),
      "Additional Deployments, StatefulSets and DaemonSets, each as `NAMESPACE/NAME`, to"
        + " stop during the restore, such as operators that create pods or claims."),
  ])

  private static let serviceSchema = Schema.fields([
    .required("image", .text(example: "nginx:1.27"), "The container image."),
    .optional("port", .integer(1...65_535), "The TCP port on which the container listens."),
    .optional(
      "public-port", .integer(1...65_535),
      "The load balancer's TCP port, which forwards to `port`. Defaults to `port`."),
    .optional(
      "count", .integer(1...5000), "The number of tasks during a failover.",
      default: .integer(AWSSpec.Service.defaultCount)),
    .optional(
      "cpu", .integer(256...16_384), "The CPU units of a task; 1024 are one vCPU.",
      default: .integer(AWSSpec.Service.defaultCPU)),
    .optional(
      "memory", .integer(512...122_880),
      "The memory of a task in MiB. Fargate allows only certain amounts for each `cpu`.",
      default: .integer(AWSSpec.Service.defaultMemory)),
    .optional(
      "environment", .openMapping,
      "The environment variables of the container. CloudFormation shows them in plaintext."),
    .optional(
      "secrets",
      .mapping(of: .text(example: "arn:aws:ssm:eu-central-1:123456789012:parameter/db-password")),
      "Environment variables that ECS reads from Secrets Manager or Parameter Store, by ARN."),
  ])

  static func spec(_ document: YAMLNode) -> AWSSpec? {
    guard let top = Fields(document) else { return nil }
    let targets = top.mappingOrEmpty("targets").entries.compactMap { entry -> AWSSpec.Target? in
      guard let fields = Fields(entry.value),
        let platform = fields.text("platform").flatMap({ AWSSpec.Platform(rawValue: $0.value) }),
        let region = fields.text("region") ?? top.text("region")
      else { return nil }
      var target = AWSSpec.Target(
        name: Located(entry.key, at: entry.keyLocation), region: region,
        instanceType: fields.text("instance-type")
          ?? Located(AWSSpec.Target.defaultInstanceType, at: entry.keyLocation),
        servers: fields.integer("servers") ?? AWSSpec.Target.defaultServers,
        agents: fields.integer("agents") ?? AWSSpec.Target.defaultAgents,
        snapshotBucket: fields.text("snapshot-bucket"),
        veleroBucket: fields.text("velero-bucket"), platform: platform,
        version: fields.text("version"))
      target.recoveryPointObjective = fields.seconds("rpo")
      target.diskSize = fields.integer("disk-size") ?? target.diskSize
      target.network = fields.fields("network").map { network in
        AWSSpec.Network(
          vpc: network.text("vpc")?.value ?? "", subnets: network.texts("subnets").map(\.value))
      }
      if fields["ports"] != nil {
        target.ports = fields.texts("ports").compactMap { Int($0.value) }
      }
      target.preparationPlaybook = fields.text("prepare")
      if let k3s = fields.fields("k3s") { target.k3s = AWSSpec.K3sOverrides(k3s) }
      target.hook = fields.text("hook")
      target.checks = fields.texts("checks")
      target.dns = fields.fields("dns").flatMap(dnsRecord)
      target.deploymentsStoppedInDrills = fields.texts("quiet")
      target.drillEgress = fields.texts("drill-egress").map(\.value)
      target.acceptsUnisolatedDrills = fields.bool("unisolated-drills") ?? false
      target.restore = fields.fields("restore").flatMap(restoreSpec)
      target.autoscale = fields.fields("autoscale").flatMap(autoscaleRange)
      target.manifests = fields.texts("manifests").map(\.value)
      if fields["storage-classes"] != nil {
        target.storageClasses = fields.texts("storage-classes").map(\.value)
      }
      target.services = fields.mappingOrEmpty("services").entries.compactMap(service(in:))
      return target
    }
    var spec = AWSSpec(targets: targets, account: top.text("account"))
    spec.region = top.text("region")
    spec.authorizedKeys = top.texts("authorized-keys").map(\.value)
    spec.allowedNetworks = top.texts("allow").map(\.value)
    spec.buckets = top.texts("buckets")
    return spec
  }

  private static func restoreSpec(_ fields: Fields) -> AWSSpec.Restore? {
    let method: AWSSpec.Restore.Method
    if let velero = fields.fields("velero"), let schedule = velero.text("schedule") {
      method = .velero(
        schedule: schedule.value,
        namespace: velero.text("namespace")?.value ?? AWSSpec.Restore.defaultVeleroNamespace)
    } else if let command = fields.text("command"), let backup = fields.text("backup") {
      method = .commands(restore: command.value, backup: backup.value)
    } else {
      return nil
    }
    var restore = AWSSpec.Restore(
      method, excluded: fields.texts("exclude").map(\.value),
      paused: fields.texts("pause").map(\.value))
    restore.namespaces = fields.texts("namespaces").map(\.value)
    return restore
  }

  private static func autoscaleRange(_ fields: Fields) -> ClosedRange<Int>? {
    let minimum = fields.integer("min") ?? 0
    return fields.integer("max").flatMap { minimum <= $0 ? minimum...$0 : nil }
  }

  static func service(in entry: Mapping.Entry) -> AWSSpec.Service? {
    guard let fields = Fields(entry.value), let image = fields.text("image") else { return nil }
    func texts(_ key: String) -> [String: String] {
      fields.mappingOrEmpty(key).entries.reduce(into: [:]) { $0[$1.key] = $1.value.scalarText }
    }
    var service = AWSSpec.Service(name: entry.key, image: image.value, port: fields.integer("port"))
    service.publicPort = fields.integer("public-port")
    service.count = fields.integer("count") ?? service.count
    service.cpu = fields.integer("cpu") ?? service.cpu
    service.memory = fields.integer("memory") ?? service.memory
    service.environment = texts("environment")
    service.secrets = texts("secrets")
    return service
  }

  private static func dnsRecord(_ fields: Fields) -> AWSSpec.DNSRecord? {
    if let command = fields.text("command") { return .command(command.value) }
    guard let zone = fields.text("zone"), let name = fields.text("name") else { return nil }
    return .route53(
      zone: zone.value, name: name.value, home: fields.texts("home").map(\.value))
  }
}
