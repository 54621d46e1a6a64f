internal import HelixModel
import HelixSpec

/// aws.yaml: places in AWS that can take over when the machines at home cannot.
enum AWSDocument {
  static let schema = Schema.fields([
    .optional(
      "version", .integer(2...2),
      "2 allows failovers, and keeps out releases of helix-infra that know nothing of the cluster's record"
    ),
    .optional(
      "account", .text(example: "\"123456789012\""),
      "the account that may be changed; any other is refused"),
    .optional("region", .text(example: "eu-central-1"), "the default region of targets"),
    .optional(
      "authorized-keys", .list(of: .text(example: "ssh-ed25519 AAAA…")),
      "public SSH keys that may log in to the machines"),
    .optional(
      "allow", .list(of: .text(example: "203.0.113.0/24")),
      "networks that may reach SSH and the Kubernetes API of the machines"),
    .optional(
      "buckets", .list(of: .text(example: "helix-etcd")),
      "buckets that are created, and never deleted"),
    .required("targets", .mapping(of: target), "the targets by name"),
  ])

  private static let target = Schema.fields([
    .optional("region", .text(example: "eu-central-1"), "the target's region"),
    .required(
      "platform", .enumeration(AWSSpec.Platform.allCases.map(\.rawValue)),
      "ec2 runs the same k3s from a snapshot, eks restores into EKS, ecs runs single services"),
    .optional(
      "version", .text(example: "\"1.33\""), "the Kubernetes minor of an eks target"),
    .optional("instance-type", .text(example: "t3.large"), "the EC2 instance type"),
    .optional("servers", .integer(1...7), "servers of an ec2 target"),
    .optional("agents", .integer(0...1000), "agents of an ec2 target, or nodes of an eks target"),
    .optional("snapshot-bucket", .text(example: "helix-etcd"), "the bucket of etcd snapshots"),
    .optional("velero-bucket", .text(example: "helix-velero"), "the bucket of Velero's backups"),
    .optional("rpo", .duration, "how old the newest snapshot may be"),
    .optional("disk-size", .integer(8...16_384), "gibibytes of each machine's disk"),
    .optional(
      "network",
      .fields([
        .required("vpc", .text(example: "vpc-0a1b2c3d"), "an existing VPC"),
        .required(
          "subnets", .list(of: .text(example: "subnet-0a1b2c3d")),
          "subnets in which machines get public addresses"),
      ]), "an existing network, in place of one of the target's own"),
    .optional("ports", .list(of: .integer(1...65_535)), "TCP ports that are open to everybody"),
    .optional(
      "checks", .list(of: .text(example: "curl -fsS https://example.org/healthz")),
      "commands of this machine that must succeed before users are sent there"),
    .optional(
      "dns",
      .either(
        .fields([
          .required("command", .text(example: "scripts/move-dns"), "a command of this machine")
        ]),
        .fields([
          .required("zone", .text(example: "Z0123456789ABCDEFGHIJ"), "the Route 53 hosted zone"),
          .required("name", .text(example: "app.example.org"), "the name of its A record"),
          .required(
            "home", .list(of: .text(example: "203.0.113.7")),
            "the addresses of the record while the cluster is at home"),
        ])), "how users are sent to the site that serves"),
    .optional(
      "quiet", .list(of: .text(example: "shop/mailer")),
      "deployments, as namespace/name, that a drill must not start"),
    .optional("services", .mapping(of: service), "what an ecs target runs, by name"),
  ])

  private static let service = Schema.fields([
    .required("image", .text(example: "nginx:1.27"), "the container's image"),
    .optional("port", .integer(1...65_535), "the TCP port that it serves"),
  ])

  static func spec(_ document: YAMLNode) -> AWSSpec? {
    guard let top = Fields(document) else { return nil }
    let targets = top.open("targets").entries.compactMap { entry -> AWSSpec.Target? in
      guard let fields = Fields(entry.value),
        let platform = fields.text("platform").flatMap({ AWSSpec.Platform(rawValue: $0.value) }),
        let region = fields.text("region") ?? top.text("region")
      else { return nil }
      var target = AWSSpec.Target(
        name: Located(entry.key, at: entry.keyLocation), region: region,
        instanceType: fields.text("instance-type") ?? Located("t3.large", at: entry.keyLocation),
        servers: fields.integer("servers") ?? 1, agents: fields.integer("agents") ?? 0,
        snapshotBucket: fields.text("snapshot-bucket"),
        veleroBucket: fields.text("velero-bucket"), platform: platform,
        version: fields.text("version"))
      target.recoveryPoint = fields.seconds("rpo")
      target.diskSize = fields.integer("disk-size") ?? target.diskSize
      target.network = fields.fields("network").map { network in
        AWSSpec.Network(
          vpc: network.text("vpc")?.value ?? "", subnets: network.texts("subnets").map(\.value))
      }
      if fields.mapping["ports"] != nil {
        target.ports = fields.texts("ports").compactMap { Int($0.value) }
      }
      target.checks = fields.texts("checks")
      target.dns = fields.fields("dns").flatMap(dns)
      target.quiet = fields.texts("quiet")
      target.services = fields.open("services").entries.compactMap { entry in
        guard let service = Fields(entry.value), let image = service.text("image") else {
          return nil
        }
        return AWSSpec.Service(
          name: entry.key, image: image.value, port: service.integer("port"))
      }
      return target
    }
    var spec = AWSSpec(targets: targets, account: top.text("account"))
    spec.version = top.integer("version") ?? 1
    spec.region = top.text("region")
    spec.authorizedKeys = top.texts("authorized-keys").map(\.value)
    spec.allowedNetworks = top.texts("allow").map(\.value)
    spec.buckets = top.texts("buckets")
    return spec
  }

  private static func dns(_ fields: Fields) -> AWSSpec.DNSRecord? {
    if let command = fields.text("command") { return .command(command.value) }
    guard let zone = fields.text("zone"), let name = fields.text("name") else { return nil }
    return .route53(
      zone: zone.value, name: name.value, home: fields.texts("home").map(\.value))
  }
}
