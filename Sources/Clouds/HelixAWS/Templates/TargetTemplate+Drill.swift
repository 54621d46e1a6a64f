import HelixApp
import HelixModel
import HelixSpec

/// The drill variant of a stack, which opens the target's ports only to the networks in `allow`.
extension TargetTemplate {
  /// The description of a restricted rule, by which scripts recognize the deployed variant.
  ///
  /// It is a property of the rules, because CloudFormation does not store a template that changes no resource.
  static let drillRuleDescription = "Restricted for a drill"
  /// The prefix of the logical IDs of an EKS target's restricted rules.
  package static let drillRulePrefix = "DrillPort"

  /// Returns the template for a drill or for a failover.
  package func variant(for purpose: TargetPurpose) -> StackTemplate {
    var copy = self
    // If `allow` admits every address, the restricted rules would duplicate the public ones during the update.
    copy.restrictsPorts =
      purpose == .drill && target.isSite && !spec.allowedNetworks.contains("0.0.0.0/0")
    return copy.template
  }

  /// The networks that may reach the ports in a drill.
  ///
  /// An EKS target needs no `allow`. Its rules then admit only loopback, and still identify the variant.
  var drillNetworks: [String] {
    spec.allowedNetworks.isEmpty ? ["127.0.0.1/32"] : Set(spec.allowedNetworks).sorted()
  }
}

extension FailoverTarget {
  /// Refuses a drill at a platform without a firewall for pods, unless aws.yaml accepts that.
  package func requireDrillIsolation() throws {
    guard target.platform != .ec2, !target.acceptsUnisolatedDrills else { return }
    throw Failure(
      .refused,
      Diagnostic(
        "a drill at \(name) could reach production",
        reason: "at \(target.platform.rawValue), the applications run with their real secrets, and"
          + " nothing blocks their connections",
        remedy: "if they may write to production's services and backups during a drill, add"
          + " \"unisolated-drills: true\" to the target", at: target.name.location))
  }

  /// Returns the labeled lines that state what a drill isolates and what it does not.
  ///
  /// `open` names the workloads that bypass the firewall; it is nil if they cannot be listed.
  package func drillIsolationSummary(open: [String]?) -> [(label: String, text: String)] {
    var lines: [(label: String, text: String)] = []
    if target.platform == .ec2 {
      let destinations: [String] = ["the cluster"] + target.drillEgress
      let kinds: String =
        target.acceptsUnisolatedDrills
        ? "workloads with host networking or network volumes" : "node agents with host networking"
      var exempt: [String] = (open ?? [kinds]) + ["CoreDNS"]
      if let restore = target.restore {
        exempt.append(restore.veleroSchedule == nil ? "the restore command's Jobs" : "Velero")
      }
      lines.append(("egress", "pods can connect only to \(destinations.joined(separator: ", "))"))
      lines.append(("", "not isolated: \(exempt.joined(separator: ", "))"))
      if let hook = target.hook {
        lines.append(("hook", "runs on this machine, with HELIX_DRILL=true: \(hook.value)"))
      }
    } else {
      lines.append(
        ("egress", "not isolated: pods at EKS can write to production's backups and services"))
    }
    guard !target.ports.isEmpty else { return lines }
    let ports = Set(target.ports).sorted().map { "\($0)" }.joined(separator: ", ")
    let networks = template.spec.allowedNetworks.joined(separator: ", ")
    let access =
      networks.isEmpty ? "closed, because aws.yaml has no \"allow\"" : "open only to \(networks)"
    lines.append(("ports", "\(ports) \(access)"))
    return lines
  }
}
