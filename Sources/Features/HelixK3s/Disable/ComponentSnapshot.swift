import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The snapshot that is saved before k3s deletes a user's objects together with disabled components.
struct ComponentSnapshot: Resource {
  static let kind = "k3s-component-snapshot"
  private static let name = "before-disable"

  let node: K3sNode
  let components: [String]

  var address: ResourceAddress { node.address(Self.kind) }
  var location: SourceLocation? { node.location }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try ClusterState.read(node, &facts)
    let id = StepID(address, "save")
    // The node's own `before` hook waits for whatever its restart waits for.
    let prerequisites: [ResourceAddress] =
      NodeHooks(restart: node).prerequisites + [BeforeAllHook.address]
    if let server = state.sqliteServer {
      // The copy cannot wait for a reinstallation, which waits for the `before` hook.
      let binary = try NodeBinary.read(server.node, &facts)
      guard binary.replacement == nil else { return .refused(olderBinaryError(binary)) }
      // The copy stops k3s, so it must not overlap with the steps that use the API.
      var change = change(server.save(id, as: Self.name), on: node.host, after: prerequisites)
      change.dependencies += K3sLabelsAndTaints.taintUpdateDependencies(before: node, &facts)
      change.disruption = server.outageDescription
      return .change(change)
    }
    let hosts: [HostName] = state.runningServers.map(\.host)
    guard let host = hosts.contains(node.host) ? node.host : hosts.first else {
      return .refused(stoppedClusterError)
    }
    // k3s saves one snapshot at a time.
    let earlier: [ResourceAddress] = node.cluster.servers.flatMap {
      facts.changing(Self.kind, on: $0.host).map(\.resource.address)
    }
    return .change(
      change(
        SnapshotList.save(id, as: Self.name, of: node.cluster, on: host), on: host,
        after: earlier + prerequisites.filter(Self.precedesRollout)))
  }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }

  /// The other prerequisites wait for the canary, which may be another server.
  private static func precedesRollout(_ address: ResourceAddress) -> Bool {
    ![K3sDrain.kind, ComponentBaseline.kind].contains(address.kind)
  }

  private var names: String { components.joined(separator: ", ") }

  private func change(_ save: Step, on host: HostName, after earlier: [ResourceAddress])
    -> ResourceChange
  {
    ResourceChange(
      .create, fields: [FieldChange("snapshot", after: "\(Self.name)-… on \(host)")],
      reason: "only a restore brings back the objects that are deleted with \(names)",
      dependencies: Dependency.on(earlier, .succeededIfChanged)
        + Dependency.on([ClusterState.service(node.host)], .planned),
      steps: [save])
  }

  private func olderBinaryError(_ binary: NodeBinary) -> Diagnostic {
    Diagnostic(
      binary.mismatch(on: node.host),
      reason:
        "the snapshot before \(names) is disabled restarts k3s, which would downgrade the node",
      remedy: "remove \(names) from disable, apply to reinstall k3s, and then add it again",
      at: node.location)
  }

  private var stoppedClusterError: Diagnostic {
    Diagnostic(
      "cannot disable \(names) while no server of \(node.cluster.name) is responding",
      reason: "k3s would also delete your objects of its CRDs, and no snapshot can be saved first",
      remedy: "remove \(names) from disable, apply to start the cluster, and then add it again",
      at: node.location)
  }
}
