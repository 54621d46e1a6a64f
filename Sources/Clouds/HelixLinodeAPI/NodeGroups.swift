// These types are public because `helix-autoscaler`, which serves them over gRPC, is a separate package.

/// A pool with its size limits.
public struct NodeGroup: Hashable, Sendable {
  public let id: String
  public let minimum: Int
  public let maximum: Int
}

/// A node in a cluster-autoscaler request.
public struct NodeReference: Hashable, Sendable {
  public let name: String
  public let providerID: String

  public init(name: String, providerID: String) {
    self.name = name
    self.providerID = providerID
  }

  /// Returns whether this reference identifies the given machine, which has not registered as a node.
  ///
  /// cluster-autoscaler uses the provider ID as the name of an unregistered machine.
  func isUnregistered(_ id: String) -> Bool { providerID == id && name == id }
}

/// One machine of a group.
public struct GroupInstance: Hashable, Sendable {
  public enum State: Sendable { case creating, running, deleting }

  /// The reason that a machine could not be created.
  public struct Failure: Hashable, Sendable {
    public let code: String
    public let message: String
  }

  /// The provider ID, which must exactly match the provider ID of the node.
  public let id: String
  public let state: State
  public internal(set) var failure: Failure?
}

/// The labels, taints and capacity that a new node of a group would have.
public struct NodeTemplate: Hashable, Sendable {
  public struct Taint: Hashable, Sendable {
    public let key: String
    public let value: String
    public let effect: String
  }

  public let name: String
  public let labels: [String: String]
  public let taints: [Taint]
  /// The Kubernetes quantities for `cpu`, `memory`, `pods` and `ephemeral-storage`.
  public let capacity: [String: String]
  public let allocatable: [String: String]
}

/// A Prometheus metric.
public struct Metric: Hashable, Sendable {
  public enum Kind: String, Sendable { case counter, gauge }

  public let name: String
  public let help: String
  public let kind: Kind
  /// The values by pool name.
  public let values: [String: Int]
}

/// An error in a node group operation.
public struct NodeGroupError: Error, Hashable, Sendable {
  public enum Kind: Sendable {
    /// There is no such group.
    case unknownGroup
    /// The request violates the group's size limits, or the node is not in the group.
    case refused
    /// The provider or the cluster did not respond.
    case unavailable
  }

  public let kind: Kind
  public let message: String

  public init(_ kind: Kind, _ message: String) {
    self.kind = kind
    self.message = message
  }
}
