package import HelixModel
package import HelixPlan
import HelixSpec

/// Restricts the public endpoint of an EKS target to the networks in `allow`.
///
/// This is not a property of the stack, because a failover updates the stack. CloudFormation also rejects a template
/// that drops the property, as that of helix-infra 0.3 would (Template Reference, "AWS::EKS::Cluster
/// ResourcesVpcConfig").
package struct EKSAPIAccess: Resource {
  package static let unreachableRemedy: Remedy =
    "check that kubectl is installed, and that your IAM identity has access to the EKS cluster; if your"
    + " network is not under \"allow\" in aws.yaml, add it and apply the playbook that creates the stack"

  private static let everyAddress = "0.0.0.0/0"

  /// The networks of RFC 6890 that are not public; EKS rejects reserved addresses in `publicAccessCidrs`.
  private static let reservedNetworks: [CIDR] =
    CIDR.localNetworks
    + [
      "0.0.0.0/8", "192.0.0.0/24", "192.0.2.0/24", "198.18.0.0/15", "198.51.100.0/24",
      "203.0.113.0/24", "224.0.0.0/3",
    ].compactMap { (text: String) in CIDR(text) }

  private let template: TargetTemplate
  private let stack: ResourceAddress
  let networks: [String]

  /// Returns nil for another platform, or if `allow` has no public IPv4 network.
  init?(_ template: TargetTemplate, after stack: ResourceAddress) {
    let usable: [String] = template.spec.allowedNetworks.compactMap { Self.publicNetwork($0) }
    guard template.target.platform == .eks, !usable.isEmpty else { return nil }
    self.template = template
    self.stack = stack
    networks = Self.simplified(usable)
  }

  private var region: String { template.target.region.value }
  private var accountFact: Fact<String> { AWSAccount.fact(region: region) }

  package var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: "eks-api", name: template.name)
  }
  package var requiredFacts: [FactQuery] {
    [FactQuery(accountFact, on: .aws), FactQuery(EKSState.fact(template), on: .aws)]
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let account = try facts.read(accountFact, on: .aws)
    if let why = AWSAccount.mismatchError(account, wanted: template.spec.account) {
      return .refused(why)
    }
    let state = try facts.read(EKSState.fact(template), on: .aws)
    guard state.hasPublicEndpoint else { return .unchanged(reason: "public endpoint is disabled") }
    let current = Self.simplified(state.apiNetworks ?? [Self.everyAddress])
    // Removing a network could lock out the operator of a failover, but adding one may be the only way in.
    let isInUse = state.usage != nil || state.nodes > 0
    let wanted = isInUse ? Self.simplified(current + networks) : networks
    let warning: Diagnostic? = wanted == networks ? nil : inUseWarning
    let admitsNodes = state.hasPrivateEndpoint || wanted == [Self.everyAddress]
    guard wanted != current || !admitsNodes && !isInUse else {
      return .unchanged(reason: "API accepts the allowed networks", warning: warning)
    }
    var fields = [
      FieldChange(
        "networks", before: current.joined(separator: " "), after: wanted.joined(separator: " "))
    ]
    if !state.hasPrivateEndpoint {
      fields.append(FieldChange("private endpoint", after: "enabled"))
    }
    return .change(
      ResourceChange(
        .update, fields: fields, reason: "aws.yaml sets allow",
        // The update of a stack in use can be deferred.
        dependencies: Dependency.on([stack], isInUse ? .finished : .succeeded),
        warnings: [warning, lockoutWarning(from: current, to: wanted)].compactMap(\.self),
        steps: [updateStep(wanted)]))
  }

  private func updateStep(_ wanted: [String]) -> Step {
    let script = renderScript(
      .eksSetAPIAccess(
        cluster: template.name, networks: flowList(wanted), awsCLI: .awsCLI(region: region)))
    return step(
      "update", "set the networks that reach the API of \(template.name)", on: .aws, run: script,
      timeout: 3600)
  }

  private func lockoutWarning(from current: [String], to wanted: [String]) -> Diagnostic? {
    guard Self.simplified(current + wanted) != wanted else { return nil }
    return Diagnostic(
      "the Kubernetes API of \(template.target.name.value) will accept only \(wanted.joined(separator: ", "))",
      reason: "failovers, drills and kubectl then fail from any other network",
      remedy: "add the networks of all CI runners and operators to \"allow\", including one that"
        + " works while the primary site is down", at: template.target.name.location,
      severity: .warning)
  }

  private var inUseWarning: Diagnostic {
    Diagnostic(
      "the Kubernetes API of \(template.target.name.value) stays open to networks outside \"allow\"",
      reason: "no network is removed while the target is in use",
      remedy: "after the failback or drill, run \(.resume)", at: template.target.name.location,
      severity: .warning)
  }

  private static func simplified(_ networks: [String]) -> [String] {
    networks.contains(everyAddress) ? [everyAddress] : Set(networks).sorted()
  }

  /// Returns a public IPv4 network without host bits, or nil for any other network.
  private static func publicNetwork(_ text: String) -> String? {
    guard let network = CIDR(text), network.base.family == .ipv4,
      !reservedNetworks.contains(where: { $0.length <= network.length && $0.contains(network.base) }
      )
    else { return nil }
    let bytes: [String] = (0..<4).map { (index: Int) -> String in
      let hostBits: Int = max(0, 8 * (index + 1) - network.length)
      let byte: UInt8 = network.base.bytes[index]
      return String((byte >> hostBits) << hostBits)
    }
    return "\(bytes.joined(separator: "."))/\(network.length)"
  }
}
