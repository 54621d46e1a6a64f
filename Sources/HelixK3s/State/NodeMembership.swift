package import HelixModel

/// A node's relation to its cluster.
enum NodeMembership: Sendable, Hashable {
  /// The one server that initialises a new cluster.
  case initialise
  /// Not in the cluster yet.
  case join(JoinPoint)
  /// Already a member, according to the data on its disk.
  case member(JoinConfig)

  /// The join setting in the config file: `cluster-init` or `server`.
  enum JoinConfig: Sendable, Hashable {
    case begins
    case joins(url: String)
    /// Neither setting, for a server whose datastore has no peers.
    case alone
  }

  var joinConfig: JoinConfig {
    switch self {
    case .initialise: .begins
    case .join(let point): .joins(url: point.url)
    case .member(let joinConfig): joinConfig
    }
  }

  var isMember: Bool { if case .member = self { true } else { false } }

  /// The join point of a new node, whose identity goes into the token file.
  var joinPoint: JoinPoint? { if case .join(let point) = self { point } else { nil } }
}

/// A server through which a node joins.
package struct JoinPoint: Sendable, Hashable {
  package enum Identity: Sendable, Hashable {
    case known(String)
    /// This plan creates the cluster, so the CA hash is known only during the apply.
    case learned

    package static let name = LearnedName("cluster-ca-hash")
  }

  var server: HostName
  var url: String
  var identity: Identity
}
