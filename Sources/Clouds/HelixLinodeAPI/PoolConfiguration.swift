internal import FoundationEssentials
internal import HelixModel
internal import HelixSystem

/// The contents of `pools.json`, the configuration file of `helix-autoscaler`.
///
/// The `helix.infra.linode_pool` role writes this file on the servers.
///
/// The same directory contains `cluster` (the CA hash), `token` (the Linode API token) and, for each pool,
/// `POOL.user-data` with a placeholder for the join token.
struct PoolConfiguration: Decodable {
  struct Pool: Decodable {
    let minimum: Int
    let maximum: Int
    let labels: [String: String]
    /// The taints, as `key=value:Effect`.
    let taints: [String]
    /// The mebibytes that the kubelet withholds from pods; nil for none.
    let reservedMemory: Int?
    let template: MachineTemplate
  }

  let pools: [Pool]

  static func read(from folder: String) throws(NodeGroupError) -> PoolConfiguration {
    let data = Data(try bytes(of: "\(folder)/pools.json"))
    do {
      return try JSONDecoder().decode(PoolConfiguration.self, from: data)
    } catch {
      throw NodeGroupError(.unavailable, "cannot parse \(folder)/pools.json: \(error)")
    }
  }

  /// Returns the contents of a file without whitespace and control characters.
  static func bytesWithoutWhitespace(in path: String) throws(NodeGroupError) -> [UInt8] {
    try bytes(of: path).filter { $0 > UInt8(ascii: " ") }
  }

  static func bytes(of path: String) throws(NodeGroupError) -> [UInt8] {
    do throws(SystemError) {
      if let bytes = try LocalFile.read(path) { return bytes }
    } catch {
      throw NodeGroupError(.unavailable, "cannot read \(path): \(error)")
    }
    throw NodeGroupError(
      .unavailable, "\(path) does not exist; run helix-infra apply to create it")
  }
}

// MARK: - Node groups

extension PoolConfiguration.Pool {
  var group: NodeGroup {
    NodeGroup(id: template.pool, minimum: minimum, maximum: maximum)
  }

  /// Returns the node template for an instance of this type, with the capacity that its kubelet would report.
  func nodeTemplate(_ type: LinodeType) -> NodeTemplate {
    let name = "\(template.pool)-template"
    // The kernel keeps about 6% for itself.
    let memory = type.memory * 94 / 100
    let quantities = [
      "cpu": "\(type.cores)", "memory": "\(memory)Mi", "pods": "110",
      "ephemeral-storage": "\(type.disk * 9 / 10)Mi",
    ]
    let given = [
      MachineTemplate.poolLabel: template.pool, "kubernetes.io/hostname": name,
      "kubernetes.io/os": "linux",
      "kubernetes.io/arch": "amd64",
    ]
    return NodeTemplate(
      name: name, labels: labels.merging(given) { _, new in new },
      taints: taints.compactMap(NodeTemplate.Taint.init), capacity: quantities,
      allocatable: quantities.merging(["memory": "\(max(0, memory - (reservedMemory ?? 0)))Mi"]) {
        $1
      })
  }
}

extension NodeTemplate.Taint {
  /// Parses `key=value:Effect` or `key:Effect`.
  fileprivate init?(_ text: String) {
    let halves = text.split(separator: ":").map(String.init)
    guard halves.count == 2 else { return nil }
    let pair = halves[0].split(separator: "=", maxSplits: 1).map(String.init)
    self.init(key: pair[0], value: pair.count > 1 ? pair[1] : "", effect: halves[1])
  }
}
