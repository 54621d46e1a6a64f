import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Consecutive plays that run in one `ansible-playbook` process.
package struct AnsiblePlays: Resource {
  static let kind = "ansible"

  private let command: AnsibleCommand
  /// The cluster whose servers the plays could stop; nil when there is none.
  private let cluster: K3sCluster?
  private let hosts: Set<HostName>

  /// - Throws: diagnostics for errors in cluster.yaml.
  package init(
    _ plays: [AnsiblePlay], on hosts: [HostName], _ options: AnsibleOptions, inventory: Inventory
  ) throws(Diagnostics) {
    self.hosts = Set(hosts)
    let servers = inventory.cluster?.k3s.servers ?? []
    command = AnsibleCommand(plays: plays, options: options, servers: servers)
    guard let spec = inventory.cluster, hosts.contains(where: servers.contains) else {
      cluster = nil
      return
    }
    cluster = try K3sCluster(spec, inventory: inventory, managed: [], given: [])
  }

  package var location: SourceLocation? { command.plays.first?.location }
  package var address: ResourceAddress {
    ResourceAddress(.cluster, kind: Self.kind, name: location.map { "\($0.file):\($0.line)" } ?? "")
  }
  package var requiredFacts: [FactQuery] {
    [FactQuery(command.check, on: .ansible)] + (cluster?.facts.clusterState ?? [])
  }

  package func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    guard let cluster else { return nil }
    return try ClusterState.read(cluster, for: .apply, &facts).quorum
  }

  /// A POSIX shell script that runs Ansible's syntax check on the plays.
  package var syntaxCheck: String { command.syntaxCheck }

  /// Returns the diagnostic for a failed syntax check.
  package func syntaxCheckDiagnostic(_ output: CommandOutput) -> Diagnostic {
    let lines = output.output.split(separator: "\n").map(String.init)
    return AnsibleFailure(lines: lines, status: output.status, command: command).diagnostic
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let check = try facts.read(command.check, on: .ansible)
    let unavailable = check.unavailableHosts
    // An unavailable host counts as a change, because check mode may have skipped whole plays for that host.
    guard check.tasks.contains(where: { $0.outcome != .ran }) else {
      return .unchanged(reason: "ansible-playbook would change nothing")
    }
    guard !hosts.isSubset(of: unavailable) else {
      return .deferred(Diagnostic("Ansible cannot run on any of the hosts"))
    }
    var usesSQLite = false
    if let cluster, !check.gates.isEmpty {
      usesSQLite = try ClusterState.read(cluster, for: .apply, &facts).usesSQLite
    }
    var change = ResourceChange(
      .update, reason: "run by ansible-playbook: \(command.delegationReason)",
      steps: steps(check, without: unavailable, usesSQLite: usesSQLite))
    if !check.gates.isEmpty { change.disruption = "may restart servers, one at a time" }
    return .change(change)
  }

  /// Returns the steps that run the plays.
  ///
  /// A server may be stopped only if etcd keeps quorum without that server.
  private func steps(_ check: AnsibleCheck, without unavailable: [HostName], usesSQLite: Bool)
    -> [Step]
  {
    let gates = check.gates.filter { !unavailable.contains($0.host) }
    let names = command.plays.map(\.name).joined(separator: ", ")
    var steps = [
      step(
        "run", "run \(names) with Ansible", on: .ansible,
        [command.start(without: unavailable, isLast: gates.isEmpty)], timeout: Self.timeout)
    ]
    steps[0].question = check.questions.first
    for (number, gate) in gates.enumerated() {
      steps.append(
        step(
          "\(gate.name)-leader",
          usesSQLite
            ? "record the pending restarts of \(gate.host)"
            : "move etcd leadership away from \(gate.host)", on: gate.host,
          after: steps.suffix(1).map(\.id),
          [.run(script: "\(Self.recordPendingRestartsScript)\n\(EtcdLeadership.transferScript)")]))
      steps.append(
        step(
          gate.name, "run \(gate.play) on \(gate.host) with Ansible", on: .ansible,
          after: steps.suffix(1).map(\.id),
          [AnsibleCommand.openGate(gate.name, isLast: number == gates.count - 1)],
          quorumCost: .voter(gate.host), healthyVoterOnSuccess: gate.host, timeout: Self.timeout))
      steps.append(
        step(
          "\(gate.name)-settled",
          "wait until \(gate.host) is up"
            + (usesSQLite
              ? "" : " and the other servers have recovered from any etcd leader change"),
          on: gate.host, after: steps.suffix(1).map(\.id),
          [.wait(Self.pendingRebootWait)]
            + (usesSQLite ? [] : [.wait(EtcdLeadership.electionWait)]),
          timeout: Self.pendingRebootWait.timeout + 120))
    }
    return steps
  }

  private static let timeout = 24 * 3600

  private static let pendingRestartsPath = "/run/helix-infra-restarts"
  /// Records the restarts that are pending on a server before the play, so that `pendingRebootWait` ignores them.
  private static let recordPendingRestartsScript = renderScript(
    """
    \(ScriptLibrary.pendingRestarts)
    helix_restarts >\(pendingRestartsPath)
    """)
  /// Waits for any reboot scheduled by a task, for example with `shutdown -r +1` or `poll: 0`.
  private static let pendingRebootWait = Wait(
    "the host is up and no reboot is pending",
    script: renderScript(
      """
      \(ScriptLibrary.pendingRestarts)
      : >>\(pendingRestartsPath)
      helix_restarts | grep -vxFf \(pendingRestartsPath) && exit 1
      case $(systemctl is-system-running 2>/dev/null) in
      initializing | starting | stopping) exit 1 ;;
      esac
      """), timeout: 1800, interval: 2)

  /// Returns one resource for each task and host in the check's result.
  package func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    let check = try facts.read(command.check, on: .ansible)
    var tasks: [ResourceAddress: AnsibleTask] = [:]
    var order: [ResourceAddress] = []
    for task in check.tasks {
      let resource = AnsibleTask(task: task)
      // A task that is included several times becomes one resource.
      if tasks[resource.address] == nil {
        order.append(resource.address)
        tasks[resource.address] = resource
      } else {
        tasks[resource.address]?.task.diff += task.diff
      }
    }
    return order.compactMap { tasks[$0] }
  }
}

/// An Ansible task on one host, as shown in the plan.
///
/// This resource has no steps, because `AnsiblePlays` runs the whole play.
private struct AnsibleTask: Resource {
  var task: AnsibleCheck.Task

  var address: ResourceAddress {
    ResourceAddress(host: task.host, kind: "task", name: "\(task.name) (\(task.source))")
  }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) -> ComparisonOutcome {
    switch task.outcome {
    case .changed:
      .change(
        ResourceChange(
          .update, fields: task.fields,
          reason: "Ansible check mode reports a change", steps: []))
    case .ran: .unchanged(reason: "task is read-only and already ran during the plan")
    case .runs: .change(ResourceChange(.update, reason: appendingReason("will run"), steps: []))
    case .unknown:
      .change(
        ResourceChange(
          .update, reason: appendingReason("result is known only during apply"), steps: []))
    case .unreachable:
      .deferred(
        Diagnostic(
          "Ansible cannot reach \(task.host)", reason: task.reason,
          at: .host(task.host, address: nil)))
    case .password:
      .deferred(
        Diagnostic(
          "Ansible did not run sudo on \(task.host)",
          reason: "sudo refused the host's password, and more attempts could lock the account",
          remedy: "correct the password; for details, run this, with --ask-become-pass if you"
            + " entered the password: \(.asRoot("true", on: task.host))",
          at: .host(task.host, address: nil)))
    case .prompt:
      .deferred(
        Diagnostic(
          "Ansible timed out waiting for the sudo prompt on \(task.host)", reason: task.reason,
          remedy: "Ansible does not recognize the prompt of sudo-rs; if the host has it, as Ubuntu"
            + " 26.04 does, set ansible_become_exe: sudo.ws. Otherwise, check why sudo is slow",
          at: .host(task.host, address: nil)))
    case .python:
      .deferred(
        Diagnostic(
          "Python is not installed on \(task.host)",
          reason: "Ansible requires Python on every managed host",
          remedy:
            "install it: \(.asRoot("apt-get install -y python3", on: task.host))",
          at: .host(task.host, address: nil)))
    }
  }

  private func appendingReason(_ message: String) -> String {
    task.reason.isEmpty ? message : "\(message): \(task.reason)"
  }

  /// Ignores the connection failure and compares normally, because Ansible opens its own connection to the host.
  func outcome(whenUnreachable diagnostic: Diagnostic, _ facts: inout FactReader)
    -> ComparisonOutcome
  {
    compare(&facts)
  }
}
