import HelixAWS
import HelixModel
import HelixSpec
import HelixVolumes

/// The phases that keep the disks of elastic instances, which have volumes if a pod with a claim tolerates their taint.
extension K3sSite {
  /// Lists the elastic instances; nil unless the site is an EC2 target with an elastic group.
  func elasticInstances() async throws -> ElasticInstances? {
    guard let target = try? target, target.target.platform == .ec2, target.target.autoscale != nil
    else { return nil }
    return try await home.read(ElasticInstances.fact(target.template), of: target)
  }

  /// Stops the instances before a restore replaces their nodes and volume objects.
  func stopElasticInstances(in move: FailoverSites) async throws {
    guard let instances = try await elasticInstances(), instances.count > 0 else { return }
    try await move.runner.apply(
      "stop the elastic instances of \(name)", TargetOperation.stopElasticMachines(of: target),
      at: home)
  }

  /// Deletes a restored autoscaler that would terminate stopped instances; `startAutoscaling` creates it again.
  func protectElasticInstances(in move: FailoverSites) async throws {
    // A site that resumes its own data has no API yet, but it has the nodes of its instances.
    guard try await elasticInstances()?.stopped.isEmpty == false, try await hosts().isAPIReady()
    else { return }
    try await removeAutoscaler(among: objects(), in: move)
  }

  func startAutoscaling(_ group: ElasticGroup, in move: FailoverSites) async throws {
    if let instances = try await elasticInstances(), !instances.stopped.isEmpty {
      let objects = try await objects()
      let stranded = await instances.stranded(
        nodes: objects.nodes, move.heldRecord.record[disksOf: name])
      if !stranded.isEmpty { try await removeAutoscaler(among: objects, in: move) }
      if let phase = instances.startPhase(except: stranded) {
        try await move.runner.apply(phase, at: home)
      }
      guard stranded.isEmpty else { return move.ui.report([instances.warning(stranded: stranded)]) }
    }
    try await move.runner.apply(
      "start the elastic group", StartElasticAgents(group: group), at: hosts(),
      skipsUnreachableHosts: true)
  }

  private func removeAutoscaler(among objects: ClusterObjects, in move: FailoverSites) async throws
  {
    let reason = "it would terminate the stopped elastic instances"
    guard let phase = ElasticGroup.autoscalerRemovalPhase(from: objects, reason: reason) else {
      return
    }
    try await move.runner.apply(phase, at: hosts(), skipsUnreachableHosts: true)
  }
}
