import HelixAWS
import HelixPlan
import HelixModel
import HelixSpec

/// The machines of an EC2 target.
extension K3sSite {
  /// The site's target in aws.yaml.
  ///
  /// Throws for the primary site, which is not a target.
  var target: FailoverTarget {
    get throws { try FailoverTarget(name, in: home.inventory) }
  }

  var access: FailoverNotice.Access { .hostsFile(home.hostsFile(of: name).path) }

  private func listMachines() async throws -> TargetMachines {
    try await home.read(target.machinesFact, of: target)
  }

  func cloudState() async throws -> (machines: TargetMachines, cluster: ManagedClusterState?) {
    (try await listMachines(), nil)
  }

  func addState(_ observation: Observation, to status: inout TargetStatus) async throws {
    let target = status.target
    status.problems += try await configurationProblems()
    if case .folder? = home.inventory.cluster?.k3s.artifacts, target.target.autoscale != nil {
      status.problems.append(target.mirrorRequiredError)
    }
    if let problem = ElasticGroup(target)?.joinScriptError(home.inventory, home.secrets) {
      status.problems.append(problem)
    }
    status.machines = try target.machines(observation).all.count
  }

  /// Returns the addresses of the fixed agents, or of the servers if there is no agent.
  func addresses() async throws -> [String] {
    let machines = try await listMachines().all
    let agents = machines.filter { $0.role == .agent }
    return (agents.isEmpty ? machines : agents).map(\.publicAddress)
  }

  func startMachines(for purpose: TargetPurpose, in move: FailoverSites) async throws {
    let existing = try await listMachines()
    try await move.runner.apply(
      "start the instances of \(name)", StartMachines(target: target, purpose: purpose), at: home)
    var machines = try await listMachines().all
    if !machines.allSatisfy(\.isSetUp) {
      try await move.runner.apply(
        "wait for the SSH host keys of \(name)", TargetOperation.awaitHostKeys(of: target), at: home
      )
      try await move.runner.apply(
        "assign node names to the instances of \(name)", TargetOperation.nameMachines(of: target),
        at: home)
      machines = try await listMachines().all
    }
    try home.hostsFile(of: name).write(machines, for: purpose)
    // Retry the login only for restarted machines, which may still be booting. On a new machine, sshd is already
    // running when the host keys are printed.
    try await logIn(within: existing.stoppedCount > 0 ? .seconds(300) : .zero)
    if purpose == .failover, existing.hasMachines { try await refuseDrillMachines() }
  }

  func terminateMachines(in move: FailoverSites) async throws {
    try await move.runner.apply(
      "terminate the instances of \(name)", TargetOperation.terminateMachines(of: target), at: home)
    home.hostsFile(of: name).remove()
  }
}
