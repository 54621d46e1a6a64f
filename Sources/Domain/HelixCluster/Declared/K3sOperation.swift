package import HelixModel

/// The operation that a run performs through the k3s resources; each `K3sNode` has it beside the declared cluster.
package indirect enum K3sOperation: Sendable {
  /// Applies the declared state, with no special handling.
  case apply
  case rotate(any KeyRotation)
  /// Restarts or reboots nodes on request.
  case restart(RestartRequest)
  /// Installs the cluster to restore a snapshot, ignoring existing data on the servers.
  case installFromSnapshot
  /// Rejoins a server, which needs the version of the other servers.
  case rejoin(HostName)

  package var rotation: (any KeyRotation)? {
    if case .rotate(let rotation) = self { rotation } else { nil }
  }

  package func rotates(_ subject: RotationSubject) -> Bool { rotation?.subject == subject }

  package var startsFromSnapshot: Bool {
    if case .installFromSnapshot = self { true } else { false }
  }

  package func rejoins(_ host: HostName) -> Bool {
    if case .rejoin(host) = self { true } else { false }
  }
}
