package import HelixModel

/// The metadata of a k3s flag.
///
/// Each flag is also a key in the k3s config.yaml.
package struct K3sFlag: Sendable {
  package enum ValueType: String, Sendable { case flag, text, number, list }

  /// The nodes that accept the flag.
  package enum Nodes: Sendable { case all, servers }

  package enum Secrecy: Sendable {
    case never
    /// The value, or an item of the list, is either plain text or `{ secret: NAME }`.
    case sometimes
    case always
  }

  /// Whether a flag must have the same value on all servers.
  ///
  /// k3s compares some flags when a server joins (`CriticalControlArgs` in pkg/daemons/config/types.go).
  package enum ServerConsistency: Sendable {
    /// Different values are an error.
    case required
    /// Values may differ between servers.
    ///
    /// If all servers have the same value, that value is also applied to the servers of failover targets.
    case ifEqual
  }

  /// The manual procedure that changes a value in a running cluster.
  package enum ChangeProcedure: Sendable {
    case rebuild, networkMigration, reencryption, newPort, tokenRotation
    /// All servers must restart at the same time.
    ///
    /// A single-server cluster needs no manual procedure.
    case outage
  }

  package enum ValueFormat: Sendable {
    /// The path of a file or a directory on the node.
    case path
    /// A list that k3s also splits at commas (pkg/util/client.go, `SplitStringSlice`).
    case commaList
    /// A comma-separated list whose order has no effect.
    case commaSet
  }

  /// An additional check to run on the value after its type is validated.
  package enum Check: Sendable {
    case arguments, components, dataDirectory, fileMode, flannelBackend, labels, taints
  }

  /// The values with which k3s starts; see `K3sStartup`.
  enum Constraint: Sendable, Equatable {
    case oneOf([String])
    case duration, portRange, hostAddress, hostInterface
  }

  /// A feature without which k3s ignores a flag; see `K3sStartup`.
  enum Prerequisite: Sendable {
    case containerd, flannel, helmController, s3, scheduledSnapshots, secretsEncryption, serviceLB
  }

  /// The reason that cluster.yaml may not set a key.
  package struct Refusal: Sendable {
    package let reason: String
    package var remedy: Remedy = "remove it"
  }

  package let name: String
  package let type: ValueType
  package let nodes: Nodes
  /// The short name.
  package let alias: String?
  /// The environment variable that k3s uses if the flag is not set otherwise.
  package let variable: String?
  /// The k3s default value; empty if helix-infra does not need to know the default.
  package let defaultValue: String
  package let secrecy: Secrecy
  /// Whether the value must match on all servers; nil if there is no such rule.
  package let sharing: ServerConsistency?
  /// The manual procedure required to change the value in an existing cluster; nil if none is required.
  package let procedure: ChangeProcedure?
  package let form: ValueFormat?
  package let check: Check?
  let constraint: Constraint?
  let prerequisite: Prerequisite?
  package let refusal: Refusal?
  /// Whether the flag disables a node component or moves data to a location unknown to helix-infra.
  package let changesLayout: Bool
  /// Whether version 0.2 lacked the flag although k3s had it, and so did not import or compare it.
  package let wasUnknown: Bool
  /// The first patch version that supports the flag, for v1.28 and each following minor version.
  ///
  /// A nil element means that the minor version never supported the flag. Minor versions beyond the end of the list
  /// support the flag from patch 0.
  let firstSupportedPatches: [Int?]
  /// The equivalent of `firstSupportedPatches` for agents, which gained some flags later than servers (k3s ff679fb3a).
  let firstSupportedAgentPatches: [Int?]

  init(
    _ name: String, _ type: ValueType, _ nodes: Nodes, alias: String? = nil,
    variable: String? = nil,
    default defaultValue: String? = nil, secret: Secrecy = .never, shared: ServerConsistency? = nil,
    fixed: ChangeProcedure? = nil, form: ValueFormat? = nil, check: Check? = nil,
    accepts: Constraint? = nil, needs: Prerequisite? = nil, refusal: Refusal? = nil,
    changesLayout: Bool = false, wasUnknown: Bool = false, since: [Int?] = [],
    sinceOnAgents: [Int?]? = nil
  ) {
    self.name = name
    self.type = type
    self.nodes = nodes
    self.alias = alias
    self.variable = variable
    self.defaultValue = defaultValue ?? (type == .flag ? "false" : "")
    secrecy = secret
    sharing = shared
    procedure = fixed
    self.form = form
    self.check = check
    constraint = accepts
    prerequisite = needs
    self.refusal = refusal
    self.changesLayout = changesLayout
    self.wasUnknown = wasUnknown
    self.firstSupportedPatches = since
    self.firstSupportedAgentPatches = sinceOnAgents ?? since
  }

  package func applies(to role: K3sNodeRole) -> Bool { role == .server || nodes == .all }
}

extension K3sFlag.Refusal {
  static let joinAddress = Self(
    reason: token.reason, remedy: "set k3s.endpoint, or let helix-infra choose a running server")
  static let token = Self(
    reason: "helix-infra sets it on each node automatically", remedy: "set k3s.token")
  static let clusterInit = Self(
    reason: "a rebuilt server would create a second cluster instead of joining this one",
    remedy: "remove it; helix-infra sets it on the first server of a new cluster")
  static let clusterReset = Self(
    reason: "in config.yaml, it would remove all other etcd members every time k3s starts")
  static let nodeName = Self(
    reason: "every node needs its own name",
    remedy: "set node-name in the k3s_config variable of each host")
  static let nodeID = Self(
    reason: "helix-infra must know the full name of each node",
    remedy: "remove it, and set node-name in the k3s_config variable of each host")
  static let externalDatastore = Self(reason: "helix-infra supports only embedded etcd")
  static let partialServer = Self(reason: "helix-infra requires every server to run all components")
  static let apiPort = Self(
    reason: "helix-infra requires the Kubernetes API to listen on port 6443")
  static let configFile = Self(
    reason: "config.yaml cannot refer to another config file",
    remedy: "copy that file's settings here instead")
  static let rootless = Self(reason: "helix-infra runs k3s as a system service")
}
