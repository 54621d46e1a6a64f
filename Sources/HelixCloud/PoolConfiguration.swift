internal import Foundation
internal import HelixModel
internal import HelixSystem

/// What the role `helix.infra.linode_pool` writes on servers for `helix-autoscaler`.
///
/// `pools.json` is this; beside it lie `cluster`, with the hash of the cluster's CA, `token`, with Linode's
/// API token, and `POOL.user-data` for each pool, in which the join token has yet to be filled in.
struct PoolConfiguration: Decodable {
  struct Pool: Decodable {
    let minimum: Int
    let maximum: Int
    let labels: [String: String]
    /// As `key=value:Effect`.
    let taints: [String]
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

  /// The one word that a file holds.
  static func word(in path: String) throws(NodeGroupError) -> [UInt8] {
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

// MARK: - For cluster-autoscaler

extension PoolConfiguration.Pool {
  var group: NodeGroup {
    NodeGroup(id: template.pool, minimum: minimum, maximum: maximum)
  }

  /// What the kubelet would report: the kernel keeps a part of the memory, and k3s's kubelet nothing
  /// (k3s pkg/daemons/agent, `eviction-hard`).
  func node(_ type: LinodeType) -> NodeTemplate {
    let name = "\(template.pool)-template"
    let memory = type.memory * 94 / 100
    let quantities = [
      "cpu": "\(type.cores)", "memory": "\(memory)Mi", "pods": "110",
      "ephemeral-storage": "\(type.disk * 9 / 10)Mi",
    ]
    let given = [
      PoolSizes.label: template.pool, "kubernetes.io/hostname": name, "kubernetes.io/os": "linux",
      "kubernetes.io/arch": "amd64",
    ]
    return NodeTemplate(
      name: name, labels: labels.merging(given) { _, new in new },
      taints: taints.compactMap(NodeTemplate.Taint.init), capacity: quantities,
      allocatable: quantities)
  }
}

extension NodeTemplate.Taint {
  /// Reads `key=value:Effect`, or `key:Effect`.
  fileprivate init?(_ text: String) {
    let halves = text.split(separator: ":").map(String.init)
    guard halves.count == 2 else { return nil }
    let pair = halves[0].split(separator: "=", maxSplits: 1).map(String.init)
    self.init(key: pair[0], value: pair.count > 1 ? pair[1] : "", effect: halves[1])
  }
}
