import HelixModel
import HelixPlan
import HelixSpec

/// The processes on a host that k3s-upgrade would identify as k3s.
struct K3sProcesses: Sendable, Hashable {
  struct ProcessEntry: Sendable, Hashable {
    var pid: Int
    /// Whether the process is in the host's PID namespace and not in a container.
    var isOnHost: Bool
    /// The path of the binary that k3s-upgrade would replace.
    var program: String
    var programExists: Bool
    /// The systemd unit that restarts the process; nil if it is unknown.
    var unit: String?
  }

  var allProcesses: [ProcessEntry]

  /// The processes that k3s-upgrade would select.
  ///
  /// If k3s-upgrade finds several processes, it excludes those that run in containers.
  var selectedProcesses: [ProcessEntry] {
    allProcesses.count == 1 ? allProcesses : allProcesses.filter(\.isOnHost)
  }

  static let fact = Fact<K3sProcesses>(
    "k3s-processes",
    command: .findK3sProcesses,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("searched") else {
        throw Diagnostic(
          "cannot list the k3s processes on the host", reason: "the output is incomplete")
      }
      return K3sProcesses(
        allProcesses: lines.all("k3s").compactMap { line in
          let cells = words(of: line)
          guard cells.count >= 4, let pid = Int(cells[0]) else { return nil }
          return ProcessEntry(
            pid: pid, isOnHost: cells[1] == "host", program: cells[3],
            programExists: cells[2] == "there", unit: cells.count > 4 ? cells[4] : nil)
        })
    },
    // The summary omits process IDs, so that a restart alone does not invalidate a saved plan.
    summary: { processes in
      let descriptions = processes.selectedProcesses.map { "\($0.program) \($0.unit ?? "")" }
      return descriptions.isEmpty ? "no k3s" : descriptions.joined(separator: ", ")
    })
}

extension UpgradeLints {
  /// Returns an error for each node whose k3s process cannot be upgraded by k3s-upgrade.
  ///
  /// k3s-upgrade needs exactly one k3s process, and a service that restarts the process.
  func processErrors(_ role: K3sNodeRole) -> [Diagnostic] {
    rollout.pendingNodes(role).compactMap { node in
      guard !node.isUnreachable, let processes = processes[node.name],
        var diagnostic = processError(node.name, processes)
      else { return nil }
      diagnostic.place = .resource(UpgradePlanResource.address(role))
      return diagnostic
    }
  }

  private func processError(_ node: String, _ processes: K3sProcesses) -> Diagnostic? {
    let chosen = processes.selectedProcesses
    guard let k3s = chosen.first else {
      return Diagnostic(
        "no k3s process is running on \(node)",
        reason: "the k3s-upgrade image requires a running \"k3s server\" or \"k3s agent\" process",
        remedy: "start k3s as a service, or set upgrade.strategy: ssh in cluster.yaml")
    }
    guard chosen.count == 1 else {
      let descriptions = chosen.map { "\($0.pid) (\($0.unit ?? $0.program))" }.joined(
        separator: ", ")
      return Diagnostic(
        "\(chosen.count) k3s processes are running on \(node)",
        reason: "the k3s-upgrade image fails if it finds more than one: \(descriptions)",
        remedy:
          "stop the processes that do not belong to this cluster, or set"
          + " upgrade.strategy: ssh in cluster.yaml"
      )
    }
    guard k3s.programExists else {
      return Diagnostic(
        "the k3s-upgrade image cannot locate the k3s binary on \(node)",
        reason:
          "process \(k3s.pid) was started as \"\(k3s.program)\", which is not a path on the host",
        remedy: "start k3s by its absolute path, as the unit installed by \(RoleSpec.k3s.name) does"
      )
    }
    guard k3s.unit?.hasSuffix(".scope") == true else { return nil }
    return Diagnostic(
      "k3s on \(node) would not restart after the upgrade",
      reason:
        "the k3s-upgrade image kills process \(k3s.pid) and relies on a service to restart it,"
        + " but it was started manually in \(k3s.unit ?? "")",
      remedy: "stop the process, and let the role \(RoleSpec.k3s.name) start k3s as a service")
  }

  /// Returns a warning for each upgradable node that runs k3s from an unexpected path or unit.
  func processWarnings(_ role: K3sNodeRole) -> [Diagnostic] {
    rollout.pendingNodes(role).compactMap { node in
      guard let processes = processes[node.name], processError(node.name, processes) == nil,
        let k3s = processes.selectedProcesses.first
      else { return nil }
      var differences: [String] = []
      if k3s.program != K3sPaths.binary { differences.append("from \(k3s.program)") }
      let unit = "\(role.service).service"
      if role == .server, let other = k3s.unit, other != unit { differences.append("as \(other)") }
      guard !differences.isEmpty else { return nil }
      return Diagnostic(
        "k3s on \(node.name) runs \(differences.joined(separator: " "))",
        reason:
          "the k3s-upgrade image upgrades that installation, but helix-infra expects"
          + " \(K3sPaths.binary) and \(unit)",
        remedy: "install k3s with the role \(RoleSpec.k3s.name), or manage the node manually",
        severity: .warning)
    }
  }
}
