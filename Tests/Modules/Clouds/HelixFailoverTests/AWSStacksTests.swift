import Foundation
import HelixModel
import TestSupport
import Testing

/// Tests stacks with the real aws CLI against moto, and with a stub CLI for responses that moto cannot produce.
@Suite("CloudFormation stacks of failover targets")
struct AWSStacksTests {
  private static let oracles = ProcessInfo.processInfo.environment["HELIX_ORACLES"]
  private let scratch: ScratchFolder
  private var folder: URL { URL(filePath: scratch.path) }

  init() throws {
    scratch = try ScratchFolder()
    try write("all: { hosts: { master-1: } }", "inventory/hosts.yaml")
    try write(
      """
      cluster: home
      k3s: { version: v1.29.1+k3s2, servers: all, token: { secret: k3s-token } }
      """, "inventory/cluster.yaml")
    try write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", "playbooks/site.yaml")
    try writeTargets(Self.pilotLight)
  }

  private func write(_ text: String, _ path: String) throws {
    try scratch.write("\(text)\n", to: path)
  }

  private static let pilotLight =
    "  pilot-light: { platform: ec2, agents: 2, snapshot-bucket: example-etcd }"

  private func writeTargets(_ targets: String) throws {
    try write(
      """
      account: "123456789012"
      region: eu-central-1
      authorized-keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJFzgips94nJNoR4Q me"]
      allow: [203.0.113.0/24]
      buckets: [example-etcd]
      targets:\(targets.isEmpty ? " {}" : "\n\(targets)")
      """, "inventory/aws.yaml")
  }

  private var helix: HelixCommand {
    HelixCommand(in: folder, environment: Moto.environment(home: folder.path))
  }

  @Test("rejects an API port that the target's firewall does not open")
  func apiPort() throws {
    #expect(try helix("failover", "template", "pilot-light").output.contains("ToPort: 6443"))
    try write(
      """
      cluster: home
      k3s:
        version: v1.29.1+k3s2
        servers: all
        token: { secret: k3s-token }
        server-config: { https-listen-port: 7443 }
      """, "inventory/cluster.yaml")
    let refused = try helix("failover", "template", "pilot-light")
    #expect(refused.status == 64 && refused.errors.contains("port 6443"), "\(refused.all)")
  }

  @Test("only the servers' role reaches the snapshots", arguments: ["", ", autoscale: { max: 2 }"])
  func agentRole(autoscale: String) throws {
    try writeTargets(Self.pilotLight.replacing(" }", with: "\(autoscale) }"))
    let resources = try helix("failover", "template", "pilot-light").output
      .components(separatedBy: "\n\n  ")
    func role(ofGroup name: String) throws -> String {
      let group = try #require(resources.first { $0.hasPrefix("\(name):") })
      let template = try #require(group.firstMatch(of: /LaunchTemplateId: !Ref (\w+)/)).output.1
      return try #require(resources.first { $0.hasPrefix("\(template)Role:") })
    }
    #expect(try !role(ofGroup: "Agents").contains("example-etcd"))
    let servers = try role(ofGroup: "Servers")
    #expect(servers.contains("example-etcd"))
    #expect(servers.hasPrefix(autoscale.isEmpty ? "MachineRole" : "ServerRole"))
  }

  // MARK: - With moto

  @Test(
    "creates, updates and deletes target stacks, even after a killed run",
    .long,
    .enabled(if: oracles != nil, "moto is installed with the other $HELIX_ORACLES"))
  func lifecycle() throws {
    let moto = try Moto()
    let environment = Moto.environment(home: folder.path, moto)
    let helix = HelixCommand(in: folder, environment: environment)
    let subnet = try run(
      "/usr/bin/env",
      [
        "aws", "ec2", "describe-subnets", "--region", "eu-central-1", "--output", "text", "--query",
        "Subnets[0].[VpcId, SubnetId]",
      ], in: folder, environment: environment
    ).output.split(whereSeparator: \.isWhitespace).map(String.init)
    try #require(subnet.count == 2)
    let target = Self.pilotLight.replacingOccurrences(
      of: " }", with: ", network: { vpc: \(subnet[0]), subnets: [\(subnet[1])] } }")
    try writeTargets(target)

    let running = try helix.start("apply", "--auto-approve")
    let stacks = { () throws in
      try run(
        "/usr/bin/env",
        [
          "aws", "cloudformation", "list-stacks", "--region", "eu-central-1", "--output", "text",
          "--query", "StackSummaries[?StackStatus!='DELETE_COMPLETE'].StackName",
        ], in: folder, environment: environment
      ).output.split(whereSeparator: \.isWhitespace).map(String.init).sorted()
    }
    _ = try pollBlocking { try !running.isRunning || !stacks().isEmpty }
    running.signal(SIGKILL)
    _ = running.finish()
    // Retry the apply, which is refused until CloudFormation finishes the killed run's operation.
    var applied = try helix("apply", "--auto-approve")
    for _ in 1...10 where applied.status != 0 && applied.all.contains("_IN_PROGRESS") {
      applied = try helix("apply", "--auto-approve")
    }
    #expect(applied.status == 0, "\(applied.all)")
    #expect(try stacks() == ["helix-home-buckets", "helix-home-pilot-light"])
    #expect(try helix("plan").output == "Cluster: home\n\nNo changes. 1 host matches.\n")

    try writeTargets(target.replacingOccurrences(of: "agents: 2", with: "agents: 3"))
    let changed = try helix("plan")
    #expect(changed.output.contains("template has changed"), "\(changed.all)")
    #expect(try helix("apply", "--auto-approve").status == 0)
    #expect(try helix("plan").output == "Cluster: home\n\nNo changes. 1 host matches.\n")

    try writeTargets("")
    let emptied = try helix("apply", "--auto-approve")
    #expect(emptied.status == 0, "\(emptied.all)")
    #expect(try stacks() == ["helix-home-buckets"])
  }

  // MARK: - With a stub CLI

  /// Runs `plan` with a stub aws CLI built from the given shell `case` branches.
  ///
  /// The stub responses are modelled on botocore and the AWS documentation.
  private func plan(_ cases: String) throws -> ProcessResult {
    try write("#!/bin/sh\ncase \"$*\" in\n\(cases)\nesac", "bin/aws")
    try FileManager.default.setAttributes(
      [.posixPermissions: 0o755], ofItemAtPath: folder.appending(path: "bin/aws").path)
    return try helix.with(["PATH": "\(folder.path)/bin:/usr/bin:/bin"])("plan")
  }

  @Test(
    "reports a credential, permission or throttling error once",
    arguments: [
      (
        "Unable to locate credentials. You can configure credentials by running \"aws configure\".",
        "no AWS credentials were found"
      ),
      (
        "Error when retrieving token from sso: Token has expired and refresh failed",
        "the credentials of AWS profile default have expired"
      ),
      (
        "An error occurred (AccessDenied) when calling the DescribeStacks operation: User: "
          + "arn:aws:iam::123456789012:user/me is not authorized to perform: "
          + "cloudformation:DescribeStacks", "AWS denied DescribeStacks for profile default"
      ),
      (
        "An error occurred (Throttling) when calling the GetCallerIdentity operation (reached max "
          + "retries: 4): Rate exceeded", "the aws CLI reported an error for GetCallerIdentity"
      ),
    ])
  func requestErrors(_ message: String, _ summary: String) throws {
    let result = try plan("*) echo \(shellQuoted(message)) >&2; exit 254 ;;")
    #expect(result.status == 4, "\(result.all)")
    #expect(result.output.components(separatedBy: summary).count == 2, "\(result.all)")
  }

  private static let commonResponses = """
    *get-caller-identity*) echo '"123456789012"' ;;
    *describe-stacks*--query*Tags* | *describe-auto-scaling-groups*) echo '[]' ;;
    """

  @Test("plan lists the resources that CloudFormation would replace, then deletes its change set")
  func showsReplacements() throws {
    let result = try plan(
      """
      \(Self.commonResponses)
      *describe-stacks*) echo '"UPDATE_COMPLETE"' ;;
      *get-template*) echo another ;;
      *create-change-set*) echo '{"Id": "arn:aws:cloudformation:eu-central-1:1:changeSet/a"}' ;;
      *delete-change-set*) echo >>deleted ;;
      *describe-change-set*--query*Status*) echo '"CREATE_COMPLETE"' ;;
      *describe-change-set*) cat <<'end'
      [ {"Action": "Modify", "LogicalResourceId": "Machine", "ResourceType": "AWS::EC2::LaunchTemplate",
          "Replacement": "False", "Scope": ["Properties"]},
        {"Action": "Modify", "LogicalResourceId": "Servers", "ResourceType": "AWS::AutoScaling::AutoScalingGroup",
          "Replacement": "True"} ]
      end
      ;;
      """)
    #expect(result.output.contains("Machine: EC2 LaunchTemplate -> updated"), "\(result.all)")
    #expect(result.output.contains("replaces Servers"), "\(result.all)")
    #expect(FileManager.default.fileExists(atPath: folder.appending(path: "deleted").path))
  }

  @Test("states that existing agents keep the servers' role", arguments: ["agents", "servers"])
  func existingAgents(group: String) throws {
    let result = try plan(
      """
      *describe-tags*) echo null ;;
      *describe-instances*State.Name*) echo '[{"id": "i-1", "state": "stopped",
        "tags": [{"Key": "aws:autoscaling:groupName", "Value": "helix-home-pilot-light-\(group)"}]}]' ;;
      \(Self.commonResponses)
      *describe-stacks*) echo '"UPDATE_COMPLETE"' ;;
      *create-change-set*) echo '{"Id": "a"}' ;;
      *describe-change-set*--query*Status*) echo '"CREATE_COMPLETE"' ;;
      *describe-change-set*) echo '[{"Action": "Add", "LogicalResourceId": "AgentRole",
        "ResourceType": "AWS::IAM::Role"}]' ;;
      """)
    #expect(result.output.contains("AgentRole"), "\(result.all)")
    #expect(result.output.contains("existing agents") == (group == "agents"), "\(result.all)")
  }

  @Test("defers a change of platform only while the stack has instances", arguments: [0, 1])
  func changedPlatform(instances: Int) throws {
    try writeTargets("  pilot-light: { platform: eks, version: \"1.35\" }")
    let result = try plan(
      """
      *get-caller-identity*) echo '"123456789012"' ;;
      *describe-stacks*--query*Tags*) echo '[{"name": "helix-home-pilot-light", "tags": []}]' ;;
      *describe-auto-scaling-groups*) echo '[{"name": "helix-home-pilot-light-servers", "size": \(instances)}]' ;;
      *describe-stacks*buckets*) echo 'does not exist' >&2; exit 254 ;;
      *describe-stacks*) echo '"UPDATE_COMPLETE"' ;;
      eks*) echo ResourceNotFoundException >&2; exit 254 ;;
      *get-template*) echo another ;;
      *create-change-set*) echo '{"Id": "a"}' ;;
      *describe-change-set*--query*Status*) echo '"CREATE_COMPLETE"' ;;
      *describe-change-set*) echo '[{"Action": "Remove", "LogicalResourceId": "Servers",
        "ResourceType": "AWS::AutoScaling::AutoScalingGroup"}]' ;;
      """)
    let isInUse = instances > 0
    #expect(result.all.contains("while it has instances") == isInUse, "\(result.all)")
    #expect(result.all.contains("template has changed") != isInUse, "\(result.all)")
  }

  @Test("defers a maximum below the size of the elastic group", arguments: [1, 2])
  func smallerElasticGroup(maximum: Int) throws {
    try writeTargets(Self.pilotLight.replacing(" }", with: ", autoscale: { max: \(maximum) } }"))
    let result = try plan(
      """
      *describe-stacks*--query*Tags*) echo '[{"name": "helix-home-pilot-light", "tags": []}]' ;;
      *describe-auto-scaling-groups*) echo '[{"name": "helix-home-pilot-light-elastic", "size": 2}]' ;;
      *describe-tags* | *describe-instances*State.Name*) echo '[]' ;;
      \(Self.commonResponses)
      *describe-stacks*) echo '"UPDATE_COMPLETE"' ;;
      *describe-change-set*--query*Status*) echo '"CREATE_COMPLETE"' ;;
      *describe-change-set*) echo '[{"Action": "Modify", "LogicalResourceId": "ElasticAgents",
        "ResourceType": "AWS::AutoScaling::AutoScalingGroup"}]' ;;
      """)
    #expect(result.all.contains("would terminate instances") == (maximum == 1), "\(result.all)")
    #expect(!result.all.contains("refused"), "\(result.all)")
  }

  @Test("refuses to update a stack during another update or after a failed rollback")
  func refusesUnavailableStack() throws {
    for status in ["UPDATE_IN_PROGRESS", "UPDATE_ROLLBACK_FAILED"] {
      let result = try plan("\(Self.commonResponses)\n*describe-stacks*) echo '\"\(status)\"' ;;")
      #expect(
        result.status == 4 && result.output.contains("the stack status is \(status)"),
        "\(result.all)")
    }
  }

  @Test("refuses to delete the stack of a removed target that has running instances or tasks")
  func removedTargetInUse() throws {
    try writeTargets("")
    let groups = """
      [{"name": "eks-Nodes-1", "size": 2, "tags": [{"Key": "eks:cluster-name", "Value": "helix-home-old"}]}]
      """
    for (groups, tasks) in [(groups, 0), ("[]", 3)] {
      let result = try plan(
        """
        *get-caller-identity*) echo '"123456789012"' ;;
        *describe-stacks*--query*Tags*)
          echo '[{"name": "helix-home-old", "tags": [{"Key": "helix-cluster", "Value": "home"}]}]' ;;
        *describe-stacks*) echo 'does not exist' >&2; exit 254 ;;
        *describe-auto-scaling-groups*) echo '\(groups)' ;;
        *list-clusters*) echo arn ;;
        *describe-clusters*) echo '[{"name": "helix-home-old", "size": \(tasks)}]' ;;
        """)
      let refusal = "cannot delete stack helix-home-old: its target was removed from aws.yaml"
      #expect(result.status == 4 && result.output.contains(refusal), "\(result.all)")
    }
  }

  @Test(
    "any ECS error except a denied ListClusters blocks the deletion of a removed target's stack",
    arguments: [
      ("list-clusters", "ThrottlingException", false),
      ("describe-clusters", "ThrottlingException", false),
      ("describe-clusters", "AccessDeniedException", false),
      ("list-clusters", "AccessDeniedException", true),
    ])
  func keepsStackOnECSErrors(call: String, code: String, isDeleted: Bool) throws {
    try writeTargets("")
    let result = try plan(
      """
      *get-caller-identity*) echo '"123456789012"' ;;
      *describe-stacks*--query*Tags*)
        echo '[{"name": "helix-home-old", "tags": [{"Key": "helix-cluster", "Value": "home"}]}]' ;;
      *describe-stacks*) echo 'does not exist' >&2; exit 254 ;;
      *describe-auto-scaling-groups*) echo '[]' ;;
      *\(call)*) echo 'An error occurred (\(code))' >&2; exit 254 ;;
      *list-clusters*) echo arn ;;
      """)
    #expect(
      result.output.contains("deletes all resources in these stacks") == isDeleted, "\(result.all)")
    #expect(result.output.contains(code) != isDeleted, "\(result.all)")
  }

  @Test("reports the reason for a failed change set")
  func failedChangeSet() throws {
    let result = try plan(
      """
      \(Self.commonResponses)
      *describe-stacks*) echo '"UPDATE_COMPLETE"' ;;
      *get-template*) echo another ;;
      *create-change-set*) echo '{"Id": "a"}' ;;
      *describe-change-set*StatusReason*) echo '"Resource of type X with identifier y already exists"' ;;
      *describe-change-set*--query*Status*) echo '"FAILED"' ;;
      """)
    #expect(result.status == 4 && result.output.contains("already exists"), "\(result.all)")
  }

  @Test("refuses credentials for an AWS account other than the configured one")
  func otherAccount() throws {
    let result = try plan(
      "*get-caller-identity*) echo '\"999999999999\"' ;;\n*) echo 'does not exist' >&2; exit 254 ;;"
    )
    #expect(result.status == 4, "\(result.all)")
    #expect(
      result.output.contains(
        "are for account 999999999999, but aws.yaml specifies account 123456789012"))
  }

  // MARK: - Templates

  @Test(
    "templates pass cfn-lint", .long,
    .enabled(if: oracles != nil, "cfn-lint is not in $HELIX_ORACLES"))
  func templatesPassLint() throws {
    let targets = [
      Self.pilotLight,
      "  pilot-light: { platform: ec2, snapshot-bucket: a-bucket, instance-type: t4g.small,"
        + " network: { vpc: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d] }, ports: [] }",
      "  pilot-light: { platform: eks, version: \"1.33\" }",
      Self.pilotLight.replacing(" }", with: ", autoscale: { max: 6 } }"),
      "  pilot-light: { platform: eks, version: \"1.35\", velero-bucket: a-bucket, autoscale: { max: 6 },"
        + " restore: { velero: { schedule: daily }, namespaces: [shop] } }",
      "  pilot-light: { platform: ecs, services: { worker: { image: a }, status-page: { image: b, port: 80,"
        + " environment: { A: \"it's\" }, secrets: { B: \"arn:aws:ssm:eu-central-1:123456789012:parameter/b\" } } } }",
    ]
    let files = try targets.enumerated().map { number, target in
      try writeTargets(target)
      let template = try helix("failover", "template", "pilot-light")
      try #require(template.status == 0, "\(template.all)")
      try write(template.output, "template-\(number).yaml")
      return "template-\(number).yaml"
    }
    let result = try run(
      "/usr/bin/env", ["cfn-lint", "--regions", "eu-central-1", "--"] + files, in: folder,
      environment: Moto.environment(home: folder.path))
    #expect(result.status == 0, "\(result.all)")
  }
}
