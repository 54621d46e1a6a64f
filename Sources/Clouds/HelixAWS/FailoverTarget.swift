import HelixApp
import HelixCluster
package import HelixClusterRecord
package import HelixKubernetes
package import HelixModel
package import HelixPlan
package import HelixSpec

/// A target in aws.yaml that the cluster can fail over to.
package struct FailoverTarget: Sendable {
  @Indirect package private(set) var target: AWSSpec.Target
  @Indirect package private(set) var template: TargetTemplate
  /// The path of an EKS target's kubeconfig.
  package let kubeconfig: String

  /// - Throws: `Diagnostics` when the inventory has no target with this name.
  package init(_ name: SiteName, in inventory: Inventory) throws(Diagnostics) {
    let (spec, cluster) = try inventory.failoverSpecs()
    guard let target = spec.targets.first(where: { $0.site == name }) else {
      throw Diagnostics(
        Diagnostic(
          "unknown target \"\(name)\" in aws.yaml",
          remedy: suggestion(for: name.rawValue, among: spec.targets.map(\.name.value))
            ?? "use one of these targets: \(spec.targets.map(\.name.value).joined(separator: ", "))"
        ))
    }
    self.target = target
    kubeconfig = inventory.stateFile("kubeconfig-\(target.name.value)")
    template = TargetTemplate(target: target, spec: spec, cluster: cluster.name.value)
  }

  package var name: SiteName { target.site }

  /// Removes the checks of aws.yaml, so that a move neither lists nor runs them.
  package mutating func removeChecks() { target.checks = [] }

  /// The CloudFormation template in YAML.
  package var templateText: String { template.template.text }

  /// The architecture of the target's machines, as `uname -m` prints it.
  package var architecture: String { template.isARM ? "aarch64" : "x86_64" }

  /// A placeholder server for the target, with an IP address reserved for documentation (RFC 5737).
  package var exampleServer: TargetMachine {
    // EC2's public DNS names have a different format in us-east-1.
    let region = target.region.value
    let domain = region == "us-east-1" ? "compute-1" : "\(region).compute"
    return TargetMachine(
      role: .server, id: "\(target.name.value)-server-1",
      publicName: "ec2-192-0-2-1.\(domain).amazonaws.com", publicAddress: "192.0.2.1",
      hostKey: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA")
  }

  /// The error for an EKS target that lacks the settings for a failover.
  package var restoreNotConfiguredError: Diagnostic {
    Diagnostic(
      "target \(target.name.value) has no \"restore\"",
      reason: "a failover to EKS restores namespaces from a Velero backup",
      remedy: "set restore and manifests; see docs/guides/eks.md", at: target.name.location)
  }

  /// The fact requests for the target's stack, machines and DNS record.
  package var stateRequests: [FactRequest] {
    let stack = stackFact.request
    return [stack] + (target.platform == .ec2 ? machinesRequests : [])
      + (record.map { [$0.stateFact.request] } ?? [])
  }

  private var stackFact: Fact<StackState> {
    StackState.fact(
      template.template, drillVariant: template.variant(for: .drill), region: target.region.value)
  }

  package var record: DNSRecord? {
    guard case .route53(let zone, let name, let home) = target.dns else { return nil }
    return DNSRecord(
      zone: zone, name: name, addresses: home, region: target.region.value,
      location: target.name.location)
  }

  /// Returns any problems with the target's DNS record.
  ///
  /// Without this check, they would appear only at the end of a failover.
  package func dnsProblems(_ observation: Observation) throws(Diagnostic) -> [Diagnostic] {
    guard let record,
      let problem = record.problem(try record.stateFact.value(in: observation, of: .aws))
    else { return [] }
    return [problem]
  }

  package var mirrorRequiredError: Diagnostic {
    Diagnostic(
      "the elastic group of \(target.name.value) cannot install k3s from a directory on this machine",
      reason: "cluster.yaml sets k3s.artifacts.folder, but its instances download k3s themselves",
      remedy: "serve the directory over HTTP, and set k3s.artifacts.mirror to its URL instead",
      at: target.name.location)
  }

  /// Returns a description of the stack, and an error if it is not up to date.
  package func state(
    _ observation: Observation
  ) throws(Diagnostic) -> (description: String, problem: Diagnostic?) {
    let state = try stackFact.value(in: observation, of: .aws)
    guard state != .current else { return (template.name, nil) }
    let summary = "\(state)".prefix { $0 != ":" }
    return (
      "\(template.name) \(summary)",
      Diagnostic(
        "the CloudFormation stack of target \(target.name.value) does not match aws.yaml",
        reason: "stack state: \(state)",
        remedy: "apply a playbook with the role \(AWSFailoverRole.role.name)",
        at: .source(target.name.location))
    )
  }

  /// The fact requests for the target's machines.
  package var machinesRequests: [FactRequest] {
    [account.request, machinesFact.request]
  }

  package var account: Fact<String> { AWSAccount.fact(region: target.region.value) }

  package var machinesFact: Fact<TargetMachines> { TargetMachines.fact(template) }

  package func machines(_ observation: Observation) throws(Diagnostic) -> TargetMachines {
    try value(of: machinesFact, in: observation)
  }

  package func value<Value>(of fact: Fact<Value>, in observation: Observation) throws(Diagnostic)
    -> Value
  {
    // Verify the account first. The wrong account lists no machines, so the cluster would appear to be absent.
    let account = try account.value(in: observation, of: .aws)
    if let why = AWSAccount.mismatchError(account, wanted: template.spec.account) { throw why }
    return try fact.value(in: observation, of: .aws)
  }
}

extension AWSSpec.Restore {
  /// The Velero Schedule whose backups are restored, or nil if the restore uses custom commands.
  package var veleroSchedule: ObjectName? {
    guard case .velero(let schedule, let namespace) = method else { return nil }
    return ObjectName(namespace: namespace, name: schedule)
  }

  package func includes(_ claim: ObjectName) -> Bool {
    !excludedClaims.contains("\(claim)")
      && (namespaces.isEmpty || namespaces.contains(claim.namespace))
  }
}

extension Inventory {
  /// - Throws: `Diagnostics` when the inventory has no aws.yaml or no cluster.yaml.
  package func failoverSpecs() throws(Diagnostics) -> (aws: AWSSpec, cluster: ClusterSpec) {
    guard let aws, let cluster else {
      throw Diagnostics(
        Diagnostic(
          "no failover targets are configured",
          reason: "the inventory has no \(cluster == nil ? "cluster" : "aws").yaml",
          remedy: "create the file; see docs/guides/failover-targets.md"))
    }
    return (aws, cluster)
  }
}
