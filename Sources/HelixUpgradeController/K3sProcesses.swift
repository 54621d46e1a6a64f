import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// The processes on a host that k3s-upgrade would identify as k3s.
struct K3sProcesses: Sendable, Hashable {
  struct Found: Sendable, Hashable {
    var pid: Int
    /// Whether the process is in the host's PID namespace and not in a container.
    var isOnHost: Bool
    /// The path of the binary that k3s-upgrade would replace.
    var program: String
    var programExists: Bool
    /// The systemd unit that restarts the process; nil if it is unknown.
    var unit: String?
  }

  var found: [Found]

  /// The processes that k3s-upgrade selects; it excludes containers only if it finds several.
  var chosen: [Found] { found.count == 1 ? found : found.filter(\.isOnHost) }

  static let fact = Fact<K3sProcesses>(
    "k3s-processes",
    command: renderScript(PackageResources.find_k3s_processes_sh),
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("searched") else {
        throw Diagnostic("the host did not report which k3s it runs", reason: "incomplete answer")
      }
      return K3sProcesses(
        found: lines.all("k3s").compactMap { line in
          let cells = words(of: line)
          guard cells.count >= 4, let pid = Int(cells[0]) else { return nil }
          return Found(
            pid: pid, isOnHost: cells[1] == "host", program: cells[3],
            programExists: cells[2] == "there", unit: cells.count > 4 ? cells[4] : nil)
        })
    },
    // Omits process IDs, so that a restart alone does not invalidate a saved plan.
    summary: { processes in
      let descriptions = processes.chosen.map { "\($0.program) \($0.unit ?? "")" }
      return descriptions.isEmpty ? "no k3s" : descriptions.joined(separator: ", ")
    })
}

extension UpgradeLints {
  /// Reports nodes on which k3s-upgrade would not find exactly one k3s, or would stop one that nothing restarts.
  func processErrors(_ role: K3sNodeRole) -> [Diagnostic] {
    rollout.pending(role).compactMap { node in
      guard !node.isUnreachable, let processes = processes[node.name],
        var why = refusal(node.name, processes)
      else { return nil }
      why.place = .resource(UpgradePlanResource.address(role))
      return why
    }
  }

  private func refusal(_ node: String, _ processes: K3sProcesses) -> Diagnostic? {
    let chosen = processes.chosen
    guard let k3s = chosen.first else {
      return Diagnostic(
        "k3s-upgrade would find no k3s on \(node)",
        reason: "it looks for a process \"k3s server\" or \"k3s agent\", and none is there",
        remedy: "start k3s as a service, or upgrade over SSH: upgrade.strategy: ssh")
    }
    guard chosen.count == 1 else {
      let descriptions = chosen.map { "\($0.pid) (\($0.unit ?? $0.program))" }.joined(
        separator: ", ")
      return Diagnostic(
        "k3s-upgrade would find \(chosen.count) k3s on \(node)",
        reason: "it gives up when there are several processes: \(descriptions)",
        remedy: "stop those that do not belong to this cluster, or upgrade over SSH")
    }
    guard k3s.programExists else {
      return Diagnostic(
        "k3s-upgrade would not find the program of k3s on \(node)",
        reason: "process \(k3s.pid) calls it \"\(k3s.program)\", which is no path on the host",
        remedy: "start it by its whole path, as the unit of \(K3sRole.role.name) does")
    }
    guard k3s.unit?.hasSuffix(".scope") == true else { return nil }
    return Diagnostic(
      "nothing would start k3s on \(node) again",
      reason: "k3s-upgrade ends process \(k3s.pid) and leaves the start to its service; it was"
        + " started by hand, in \(k3s.unit ?? "")",
      remedy: "stop it, and let \(K3sRole.role.name) start it as a service")
  }

  /// Warns about nodes whose k3s can be upgraded, but has a path or unit that helix-infra does not expect.
  func processWarnings(_ role: K3sNodeRole) -> [Diagnostic] {
    rollout.pending(role).compactMap { node in
      guard let processes = processes[node.name], refusal(node.name, processes) == nil,
        let k3s = processes.chosen.first
      else { return nil }
      var differences: [String] = []
      if k3s.program != K3sPaths.binary { differences.append("from \(k3s.program)") }
      let unit = "\(role.service).service"
      if let other = k3s.unit, other != unit { differences.append("as \(other)") }
      guard !differences.isEmpty else { return nil }
      return Diagnostic(
        "k3s on \(node.name) runs \(differences.joined(separator: " "))",
        reason:
          "k3s-upgrade replaces it there; helix-infra looks at \(K3sPaths.binary) and \(unit)",
        remedy: "let \(K3sRole.role.name) install it, or manage the node by hand",
        severity: .warning)
    }
  }
}
