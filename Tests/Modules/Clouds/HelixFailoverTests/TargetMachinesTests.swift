import Foundation
@testable import HelixAWS
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixFailover

/// Runs a target's scripts with the real aws CLI under the operator's IAM policy.
///
/// Tests/Support/Doubles/AWS/strict.py simulates the delays of AWS.
@Suite("instances and DNS records of a failover target", .long, .needsMoto)
struct TargetMachinesTests: AWSShell {
  private static let region = "eu-central-1"
  private let folder: ScratchFolder
  private let moto: Moto

  init() throws {
    folder = try ScratchFolder()
    moto = try Moto()
    try writePolicy()
  }

  private func writePolicy(dns: AWSSpec.DNSRecord? = nil) throws {
    var spec = template().spec
    spec.targets[0].dns = dns
    let policy = OperatorPolicy(spec: spec, cluster: "home", snapshotBucket: nil)
    try folder.write(policy.text, to: "policy.json")
  }

  private func template(servers: Int = 2) -> TargetTemplate {
    let location = SourceLocation(file: "aws.yaml", line: 1, column: 1)
    let target = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located(Self.region, at: location),
      instanceType: Located("t3.large", at: location), servers: servers, agents: 0)
    return TargetTemplate(target: target, spec: AWSSpec(targets: [target]), cluster: "home")
  }

  private func stack(servers: Int = 2) -> CloudStack {
    let target = template(servers: servers)
    return CloudStack(
      template: target.template, ec2Template: target, region: Self.region, account: nil,
      cluster: "home", location: nil)
  }

  private func machineGroup(_ desiredState: MachineGroup.Purpose) -> MachineGroup {
    MachineGroup(
      name: template().groupName("servers"), region: Self.region, account: nil,
      desiredState: desiredState,
      after: [], location: nil)
  }

  func shell(_ script: String) throws -> ProcessResult { try shell(script, input: "") }

  private func shell(_ script: String, input: String) throws -> ProcessResult {
    var environment = Moto.environment(home: folder.path, moto)
    environment["STRICT_AWS_POLICY"] = folder.file("policy.json")
    let result = try run("/bin/sh", ["-c", script], input: input, environment: environment)
    let denied = folder.text(of: "policy.json.denied")
    try #require(denied.isEmpty, "the policy does not allow: \(denied)")
    return result
  }

  @discardableResult
  private func runSuccessfully(_ script: String, input: String = "") throws -> String {
    let result = try shell("set -eu\n\(script)", input: input)
    try #require(result.status == 0, "\(result.all)")
    return result.output.trimmingCharacters(in: .newlines)
  }

  private func poll(_ script: String) throws {
    let isMet = try (1...20).contains { _ in try shell(script).status == 0 }
    try #require(isMet, "\(script)")
  }

  /// Plans a resource and runs its steps.
  ///
  /// If `waits` is false, the run stops at the first wait to simulate an interruption.
  private func apply(_ resource: some Resource, waits: Bool = true) throws {
    guard case .change(let change) = try compare(resource) else {
      throw Diagnostic("\(resource.address) has no change")
    }
    for instruction in change.steps.flatMap(\.instructions) {
      switch instruction {
      case .run(let script): try runSuccessfully(script)
      case .feed(let feed): try runSuccessfully(feed.script, input: feed.input.displayText)
      case .wait(let wait) where waits: try poll(wait.script)
      default: return
      }
    }
  }

  private func machines() throws -> TargetMachines {
    let fact = TargetMachines.fact(template())
    return try fact.parse(try answer(fact.request))
  }

  /// Starts two servers and names their nodes.
  private func startServers() throws -> [TargetMachine] {
    try apply(stack())
    try apply(machineGroup(.run(2)))
    var found = try machines()
    for index in found.all.indices { found.all[index].hostKey = "ssh-ed25519 AAAA" }
    let naming = try found.assignNames("pilot", region: Self.region)
    try runSuccessfully(try #require(naming))
    try poll(TargetMachines.tagCheckScript(template()))
    let named = try machines().all
    try #require(named.map(\.node) == ["pilot-server-1", "pilot-server-2"])
    return named
  }

  @Test("restarts stopped servers with new addresses, and preserves their order")
  func restart() throws {
    let before = try startServers()
    try apply(machineGroup(.stop))
    let health = try runSuccessfully(
      """
      aws autoscaling describe-auto-scaling-groups --region \(Self.region) --output text \
      --auto-scaling-group-names \(template().groupName("servers")) \
      --query 'AutoScalingGroups[].Instances[].HealthStatus'
      """)
    try #require(health == "Unhealthy\tUnhealthy")
    try apply(machineGroup(.run(2)))
    let after = try machines().all
    #expect(after.map(\.node) == before.map(\.node) && after.map(\.id) == before.map(\.id))
    #expect(Set(after.map(\.publicName)).isDisjoint(with: before.map(\.publicName)))
    try apply(machineGroup(.terminate))
    #expect(try !machines().hasMachines)
  }

  private func value<Value>(of fact: Fact<Value>) throws -> Value {
    try fact.parse(try answer(fact.request))
  }

  @Test("snapshots the disks of stopped servers, and prints commands that delete the snapshots")
  func diskSnapshots() throws {
    _ = try startServers()
    try apply(machineGroup(.stop))
    let disks = try value(of: Disk.instanceDisksFact(template()))
    let owners: [String] = disks.map { $0.owner.description }.sorted()
    try #require(owners == ["node pilot-server-1", "node pilot-server-2"])
    let batch = DiskSnapshotBatch(id: "one", disks: disks, template: template())
    _ = try value(of: batch.dryRunFact(of: disks[0]))
    try apply(batch.phase)
    try apply(machineGroup(.terminate), waits: false)
    #expect(try value(of: Disk.instanceDisksFact(template())).isEmpty)
    let snapshots = try value(of: DiskSnapshot.fact(template()))
    #expect(snapshots.count == 2)
    #expect(batch.failure(among: snapshots) == nil)
    for snapshot in snapshots {
      let command = RetainedResource(snapshot, region: Self.region).deleteCommand?.line
      try runSuccessfully(try #require(command))
    }
    #expect(try value(of: DiskSnapshot.fact(template())).isEmpty)
  }

  @Test("keeps the disk of an elastic instance when its target stops")
  func keptElasticInstance() throws {
    var spec = template().spec
    spec.targets[0].autoscale = 1...2
    try folder.write(
      OperatorPolicy(spec: spec, cluster: "home", snapshotBucket: nil).text, to: "policy.json")
    let location = spec.targets[0].name.location
    let version: K3sVersion = try #require(K3sVersion("v1.29.1+k3s2"))
    let k3s = K3sSpec(
      version: Located(version, at: location), servers: [], agents: [], endpoint: nil,
      token: Located(SecretName("token"), at: location))
    let cluster = ClusterSpec(name: Located("home", at: location), k3s: k3s, location: location)
    var inventory = Inventory(hosts: [], groups: [], cluster: cluster)
    inventory.aws = spec
    let target = try FailoverTarget("pilot", in: inventory)
    try apply(
      CloudStack(
        template: target.template.template, region: Self.region, account: nil, cluster: "home",
        location: nil))
    let aws = "aws --region \(Self.region)"
    try runSuccessfully(
      "\(aws) autoscaling update-auto-scaling-group --auto-scaling-group-name helix-home-pilot-elastic"
        + " --min-size 1 --desired-capacity 1")
    let isRunning =
      "\(aws) ec2 describe-instances --query 'Reservations[].Instances[].State' | grep running"
    try poll(isRunning)

    let groups = try TargetOperation.stopMachines(of: target).resources(for: cluster, in: inventory)
    try apply(try #require(groups.last as? MachineGroup))
    let kept = try value(of: ElasticInstances.fact(target.template))
    let id = try #require(kept.stopped.first)
    #expect(try value(of: Disk.instanceDisksFact(target.template)).map(\.owner) == [.node(id)])
    #expect(kept.stranded(nodes: [], nil) == [id] && kept.stranded(nodes: [id], .stranded) == [id])
    try apply(try #require(kept.startPhase(except: kept.stranded(nodes: [id], nil))))
    try poll(isRunning)

    let command = try #require(
      kept.warning(stranded: [id]).remedy?.text.components(separatedBy: "data: ").last)
    try runSuccessfully(command)
    #expect(try value(of: ElasticInstances.fact(target.template)).count == 0)
    try runSuccessfully(target.deleteInstancesCommand)
  }

  @Test("counts machines that are stopping or restarting")
  func countsMachinesInTransition() throws {
    _ = try startServers()
    for desiredState in [MachineGroup.Purpose.stop, .run(2)] {
      try apply(machineGroup(desiredState), waits: false)
      for _ in 1...2 {
        let found = try machines()
        #expect(found.all.count + found.stoppedCount == 2, "\(desiredState)")
      }
    }
  }

  @Test("defers shrinking an Auto Scaling group whose machines are stopped")
  func shrinkWhileStopped() throws {
    _ = try startServers()
    try apply(machineGroup(.stop))
    if case .deferred = try compare(stack(servers: 1)) { return }
    Issue.record("the smaller group would terminate a stopped server")
  }

  @Test("a terminated server is replaced only after the user runs the suggested command")
  func terminatedServer() throws {
    let lost = try startServers()[1].id
    let aws = "STRICT_AWS_POLICY= aws --region \(Self.region)"
    try runSuccessfully("\(aws) ec2 terminate-instances --instance-ids \(lost)")
    var servers = machineGroup(.run(2))
    servers.isServerGroup = true
    guard case .refused(let why) = try compare(servers) else {
      Issue.record("a new server cannot join without quorum")
      return
    }
    #expect(why.summary.hasPrefix("server \(lost) "))
    try runSuccessfully(String(try #require(why.remedy?.text.split(separator: ": ").last)))
    try apply(servers)
    #expect(try machines().all.map(\.id).count { $0 != lost } == 2)
  }

  @Test("publishes the labels of elastic nodes to cluster-autoscaler, and removes former ones")
  func elasticNodeLabels() throws {
    var target = template().target
    target.autoscale = 0...2
    let elastic = TargetTemplate(target: target, spec: AWSSpec(targets: [target]), cluster: "home")
    var deployed = stack()
    deployed.template = elastic.template
    try apply(deployed)
    let long = String(repeating: "a", count: 60)
    try runSuccessfully(elastic.nodeLabelScript(["tier=old", "former=1"]))
    try runSuccessfully(elastic.nodeLabelScript(["tier=web", "\(long)/\(long)=1"]))
    let tags = try runSuccessfully(
      "aws autoscaling describe-tags --output text --query 'Tags[].[Key, Value]'")
    #expect(tags.contains("node-template/label/tier\tweb") && !tags.contains("former"), "\(tags)")
    #expect(tags.contains("node-template/taint/"), "\(tags)")
  }

  @Test("stops a machine that is still pending")
  func stopPending() throws {
    try apply(stack())
    try apply(machineGroup(.run(1)), waits: false)
    let states =
      "aws ec2 describe-instances --output text --query 'Reservations[].Instances[].State.Name'"
    #expect(try runSuccessfully(states).isEmpty, "EC2 lists a new machine with a delay")
    try apply(machineGroup(.stop))
    #expect(try runSuccessfully(states) == "stopped")
  }

  @Test("finds a wildcard record by its escaped name in Route 53")
  func wildcard() throws {
    let zone = try runSuccessfully(
      "STRICT_AWS_POLICY= aws route53 create-hosted-zone --name example.org --caller-reference one"
        + " --query HostedZone.Id --output text")
    try writePolicy(dns: .route53(zone: zone, name: "*.Example.org.", home: []))
    let record = DNSRecord(
      zone: zone, name: "*.example.org", addresses: ["192.0.2.1"], region: Self.region,
      location: nil)
    try apply(record)
    #expect(try record.stateFact.parse(answer(record.stateFact.request)).addresses == ["192.0.2.1"])
  }
}
