internal import Dispatch
internal import FoundationEssentials
internal import HelixModel
internal import HelixSystem

/// Reads and updates the pools' Kubernetes objects through the server's local kubectl.
struct PoolKubernetesClient: Sendable {
  /// The environment of child processes.
  let environment: [String: String]

  struct Node: Sendable {
    let name: String
    let providerID: String?
    /// The value of the node's pool label.
    let pool: String?
    let isReady: Bool
    /// Whether helix-infra is draining the node in order to delete its machine.
    let isBeingRemoved: Bool
    let isScaleDownDisabled: Bool
    /// Whether `helix-autoscaler`, and not a user, has disabled the scale-down.
    let hasVolumeProtection: Bool

    /// The provider ID, or nil if the node is not a Linode.
    ///
    /// The pool label alone does not identify a Linode, because an inventory host can have that label too.
    var linodeID: String? { providerID.flatMap { $0.hasPrefix("linode://") ? $0 : nil } }
  }

  private static let priorityConfigMapName = "cluster-autoscaler-priority-expander"
  /// The annotation that excludes a node from scale-down (kubernetes/autoscaler, `HasNoScaleDownAnnotation`).
  fileprivate static let scaleDownDisabledKey =
    "cluster-autoscaler.kubernetes.io/scale-down-disabled"
  fileprivate static let volumeProtectionKey = "helix.infra/has-volumes"

  func record() async throws(NodeGroupError) -> PoolRecord {
    let found = try await get(
      ConfigMapOrSecret<String>.self, "-n", "kube-system", "configmap", PoolRecord.name)
    return PoolRecord(found?.data ?? [:])
  }

  /// Sets or deletes an entry of the record.
  func set(_ key: String, to value: String?) async throws(NodeGroupError) {
    _ = try await run(["sh", "-c", PoolRecord.script(setting: key, to: value)])
  }

  /// Runs a script of `PoolRecord`, and returns the new record.
  func updateRecord(_ script: String, input: String = "") async throws(NodeGroupError) -> PoolRecord
  {
    _ = try await run(["sh", "-c", script], input: Array(input.utf8))
    return try await record()
  }

  /// Saves the ConfigMap for cluster-autoscaler's priority expander.
  ///
  /// Pools cannot scale up without this ConfigMap.
  func savePriorities(_ text: String) async throws(NodeGroupError) {
    let saved = try await get(
      ConfigMapOrSecret<String>.self, "-n", "kube-system", "configmap", Self.priorityConfigMapName)
    guard saved?.data?["priorities"] != text else { return }
    let object = """
      {
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "\(Self.priorityConfigMapName)", "namespace": "kube-system" },
        "data": { "priorities": \(JSONText.write(.text(text))) }
      }
      """
    _ = try await kubectl("apply", "-f", "-", input: Array(object.utf8))
  }

  /// Returns all nodes of the cluster, including those outside pools.
  func nodes() async throws(NodeGroupError) -> [Node] {
    try await get(NodeList.self, "nodes")?.items.map(\.node) ?? []
  }

  /// The JSONPath template for the values in the node affinities of volumes that may have data.
  ///
  /// A retained volume keeps its data when a user removes `claimRef` to bind it again.
  static var volumeNodesTemplate: String {
    ["claimRef", #"persistentVolumeReclaimPolicy=="Retain""#].map { (filter: String) -> String in
      let terms = ".items[?(@.spec.\(filter))].spec.nodeAffinity.required.nodeSelectorTerms[*]"
      return "{\(terms).matchExpressions[*].values[*]} {\(terms).matchFields[*].values[*]}"
    }.joined(separator: " ")
  }

  /// Returns the nodes that volumes with data select, including names of deleted nodes.
  func nodesWithVolumes() async throws(NodeGroupError) -> Set<String> {
    let values = try await kubectl(
      "get", "persistentvolumes", "-o", "jsonpath=\(Self.volumeNodesTemplate)")
    return Set(values.split(whereSeparator: \.isWhitespace).map { String($0) })
  }

  func setVolumeProtection(of node: String, to isProtected: Bool) async throws(NodeGroupError) {
    let change = isProtected ? "=true" : "-"
    _ = try await kubectl(
      "annotate", "node", "--overwrite", "--", node, Self.scaleDownDisabledKey + change,
      Self.volumeProtectionKey + change)
  }

  /// Deletes a node and its k3s node password.
  func deleteNode(_ name: String) async throws(NodeGroupError) {
    _ = try await kubectl("delete", "node", "--ignore-not-found", "--", name)
    try await deletePassword(of: name)
  }

  /// Deletes a machine's k3s node password, which can exist before the node registers.
  func deletePassword(of machine: String) async throws(NodeGroupError) {
    _ = try await kubectl(
      "-n", "kube-system", "delete", "secret", "--ignore-not-found", "--",
      "\(machine).node-password.k3s")
  }

  /// Creates an agent join token that is valid for one hour.
  func joinToken() async throws(NodeGroupError) -> String {
    let output = try await run(
      ["k3s", "token", "create", "--ttl", "1h", "--description", "helix-autoscaler"])
    // k3s prints only the token (pkg/cli/token). Validate it strictly, because it is inserted into a script.
    let form = /([A-Za-z0-9:.]+)\n?/.matchingSemantics(.unicodeScalar)
    guard let token = output.wholeMatch(of: form)?.1 else {
      throw NodeGroupError(.unavailable, "k3s token create: the output is not a valid token")
    }
    return String(token)
  }

  /// Runs `kubectl get` and decodes the result; returns nil if the object does not exist.
  func get<Object: Decodable>(
    _ type: Object.Type, _ arguments: String...
  ) async throws(NodeGroupError) -> Object? {
    let text = try await run(
      Self.kubectl + ["get", "--ignore-not-found", "-o", "json"] + arguments)
    guard !text.isEmpty else { return nil }
    do {
      return try JSONDecoder().decode(type, from: Data(text.utf8))
    } catch {
      // Omit the decoding error, because it may contain a secret.
      let call = arguments.joined(separator: " ")
      throw NodeGroupError(.unavailable, "k3s kubectl get \(call): cannot parse the output")
    }
  }

  private static let kubectl = ["k3s", "kubectl", "--request-timeout=20s"]

  func kubectl(
    _ arguments: String..., input: [UInt8] = []
  ) async throws(NodeGroupError) -> String {
    try await run(Self.kubectl + arguments, input: input)
  }

  private func run(
    _ arguments: [String], input: [UInt8] = []
  ) async throws(NodeGroupError) -> String {
    // The service's proxy is for Linode. With `bind-address`, the API is not on loopback, so Go would use the proxy.
    let environment = environment.merging(["NO_PROXY": "*"]) { $1 }.map { "\($0)=\($1)" }
    let result = await withCheckedContinuation { continuation in
      // Waiting for a process blocks, which is not allowed on Swift's cooperative thread pool.
      DispatchQueue.global().async {
        // Use env(1) to look up the program in the child's PATH rather than the parent's PATH.
        let program = Program(
          ["/usr/bin/env"] + arguments, environment: environment, input: .bytes(input),
          outputLimit: 1 << 26)
        continuation.resume(
          returning: Result { () throws(Program.Failure) in
            try program.run(until: ContinuousClock.now + .seconds(60))
          })
      }
    }
    let call =
      arguments.first == "sh"
      ? "update ConfigMap \(PoolRecord.name)" : arguments.prefix(4).joined(separator: " ")
    switch result {
    case .success(let result) where result.status == 0:
      return String(decoding: result.output, as: UTF8.self)
    case .success(let result):
      let last =
        plainLines(String(decoding: result.errors, as: UTF8.self)).last ?? "no error output"
      throw NodeGroupError(.unavailable, "\(call): exit status \(result.status): \(last)")
    case .failure(let failure): throw NodeGroupError(.unavailable, "\(call): \(failure)")
    }
  }
}

// MARK: - Kubernetes objects

/// A ConfigMap with string values, or a Secret with binary values.
struct ConfigMapOrSecret<Value: Decodable>: Decodable {
  let data: [String: Value]?
}

private struct NodeList: Decodable {
  struct Item: Decodable {
    struct Metadata: Decodable {
      let name: String
      let labels: [String: String]?
      let annotations: [String: String]?
    }
    struct Spec: Decodable { let providerID: String? }
    struct Status: Decodable {
      struct Condition: Decodable { let type, status: String }
      let conditions: [Condition]?
    }

    let metadata: Metadata
    let spec: Spec?
    let status: Status?

    private func isSet(_ annotation: String) -> Bool { metadata.annotations?[annotation] == "true" }

    var node: PoolKubernetesClient.Node {
      PoolKubernetesClient.Node(
        name: metadata.name, providerID: spec?.providerID,
        pool: metadata.labels?[MachineTemplate.poolLabel],
        isReady: (status?.conditions ?? []).contains { $0.type == "Ready" && $0.status == "True" },
        isBeingRemoved: metadata.annotations?["helix.infra/cordoned"] == "removal",
        isScaleDownDisabled: isSet(PoolKubernetesClient.scaleDownDisabledKey),
        hasVolumeProtection: isSet(PoolKubernetesClient.volumeProtectionKey))
    }
  }

  let items: [Item]
}

/// A certificate with its private key, both as PEM.
public struct TLSKeyPair: Hashable, Sendable {
  public let certificate: String
  public let key: String

  public init(certificate: String, key: String) {
    self.certificate = certificate
    self.key = key
  }
}

extension LinodePools {
  /// Returns the mutual TLS certificate that cluster-autoscaler and `helix-autoscaler` share on all servers.
  ///
  /// If the cluster has no certificate yet, `new` is stored and returned.
  public func certificate(orNew new: TLSKeyPair) async throws(NodeGroupError) -> TLSKeyPair {
    try await savePriorities()
    return try await cluster.certificate(orNew: new)
  }
}

extension PoolKubernetesClient {
  fileprivate func certificate(
    orNew new: TLSKeyPair
  ) async throws(NodeGroupError) -> TLSKeyPair {
    if let existing = try await certificate() { return existing }
    do throws(NodeGroupError) {
      // Pass the Secret on stdin, because every user on the host can read process arguments.
      _ = try await kubectl("create", "-f", "-", input: Array(new.secretManifest.utf8))
      return new
    } catch {
      // Another server may have created the Secret first.
      if let existing = try await certificate() { return existing }
      throw error
    }
  }

  private func certificate() async throws(NodeGroupError) -> TLSKeyPair? {
    let name = AutoscalerCertificate.name
    let secret = try await get(ConfigMapOrSecret<Data>.self, "-n", "kube-system", "secret", name)
    guard let secret else { return nil }
    guard let certificate = secret.data?["tls.crt"], let key = secret.data?["tls.key"] else {
      throw NodeGroupError(
        .unavailable, "Secret kube-system/\(name) is missing tls.crt or tls.key")
    }
    return TLSKeyPair(
      certificate: String(decoding: certificate, as: UTF8.self),
      key: String(decoding: key, as: UTF8.self))
  }
}

extension TLSKeyPair {
  /// The Secret as JSON.
  fileprivate var secretManifest: String {
    """
    {
      "apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls",
      "metadata": { "name": "\(AutoscalerCertificate.name)", "namespace": "kube-system" },
      "data": {
        "tls.crt": "\(Base64.encode(Array(certificate.utf8)))",
        "tls.key": "\(Base64.encode(Array(key.utf8)))"
      }
    }
    """
  }
}
