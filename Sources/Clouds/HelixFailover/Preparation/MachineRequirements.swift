import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Checks that new machines of a target can run k3s, without changing them.
struct CheckNewMachines: ClusterOperation {
  let hosts: [HostName]
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let nodes = cluster.nodes(at: spec.name.location, for: .installFromSnapshot)
    var checks: [any Resource] = []
    for node in nodes where hosts.contains(node.host) {
      checks.append(node.preflightCheck)
      checks.append(MachineRequirements(node: node))
    }
    return checks
  }
}

/// Refuses a machine that lacks a file or a kernel parameter without which k3s exits.
struct MachineRequirements: Resource {
  /// The values that the kubelet requires (kubernetes pkg/kubelet/cm/container_manager_linux.go, `setupKernelTunables`).
  private static let kernelParameters = [
    "kernel.panic=10", "kernel.panic_on_oops=1", "vm.overcommit_memory=1", "vm.panic_on_oom=0",
  ]

  let node: K3sNode

  var address: ResourceAddress { ResourceAddress(host: node.host, kind: "k3s-requirements") }
  var requiredFacts: [FactQuery] { [FactQuery(missingFact, on: node.host)] }

  var missingFact: Fact<[String]> {
    let parameters: [String] = node.protectsKernelDefaults ? Self.kernelParameters : []
    let required: String = (node.requiredFiles + parameters).joined(separator: " ")
    return Fact<[String]>(
      "k3s-requirements",
      command: .missingRequirementsFact(required: required),
      parse: { (answer) throws(Diagnostic) in FactLines(answer.output).all("missing") },
      summary: { $0.joined(separator: ", ") })
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let missing = try facts.read(missingFact, on: node.host)
    guard !missing.isEmpty else {
      return .unchanged(reason: "no file or kernel parameter is missing")
    }
    return .refused(
      Diagnostic(
        "\(node.host) lacks \(missing.joined(separator: ", "))",
        reason: "with its current settings, k3s would fail to start",
        remedy:
          "add the missing items to the target's \"prepare\" playbook, then run \(.resume)",
        at: node.place))
  }
}

extension K3sNode {
  var protectsKernelDefaults: Bool {
    let settings = cluster.settings(of: host, role)
    let argument: String? = settings.words(of: "kubelet-arg").map(ComponentArgument.parse)
      .last { $0.name == "protect-kernel-defaults" }?.value
    let value: String? = argument ?? settings.words(of: "protect-kernel-defaults").last
    return value == "true" || value == ""
  }

  /// The files that settings name, and that neither `k3s.files` nor the machine image provides.
  var undeclaredFiles: [String] {
    let inImage = ["/dev/null", "/etc/resolv.conf", "/etc/ssl/certs/ca-certificates.crt"]
    return unmanagedFiles.filter { !inImage.contains($0) }
  }

  /// The undeclared files that a Kubernetes component opens at startup, except where k3s or Debian may create them.
  var requiredFiles: [String] {
    let settings = cluster.settings(of: host, role)
    let keys: [String] = K3sFlags.names { $0.check == .arguments }
    let values: [String] = keys.flatMap { settings.words(of: $0) }.map {
      ComponentArgument.parse($0).value
    }
    let data: String = dataDirectory.path
    let provided = ["/etc/ssl/certs/", "/usr/share/", "\(data)/agent/", "\(data)/server/etc/"]
    return undeclaredFiles.filter { (path: String) -> Bool in
      values.contains(path) && !provided.contains { path.hasPrefix($0) }
    }
  }
}
