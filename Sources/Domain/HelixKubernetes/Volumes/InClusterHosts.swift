import HelixModel

/// The names and addresses by which a volume can refer to a node or a Service of the cluster.
struct InClusterHosts {
  /// Maps both the name and the ID of each node to the node's name.
  private(set) var nodeNames: [String: String] = [:]
  private var hosts: Set<String> = ["localhost", "127.0.0.1", "::1"]

  enum Column: String, ObjectColumn {
    static let table = "endpoint"
    static let kinds = ["Node", "Service"]

    case nodeAddresses = ".status.addresses[*].address"
    case clusterAddresses = ".spec.clusterIPs[*]"
    case loadBalancerAddresses = ".status.loadBalancer.ingress[*].ip"
    /// The label by which OpenEBS's ZFS volumes can select a node (openebs/zfs-localpv, pull request 304).
    case nodeID = #".metadata.labels.openebs\.io/nodeid"#
  }

  init(_ output: String) throws(Diagnostic) {
    for row in try ObjectRow<Column>.all(in: output) {
      let name = row.name.name
      hosts.formUnion(
        [.nodeAddresses, .clusterAddresses, .loadBalancerAddresses].flatMap(row.words))
      guard row.kind == "Node" else {
        hosts.insert("\(name).\(row.name.namespace)")
        continue
      }
      hosts.insert(name)
      for key in [name] + row.words(.nodeID) { nodeNames[key] = name }
    }
  }

  /// Returns whether an address or a host name, with or without its domain, belongs to a node or a Service.
  func contains(_ server: String) -> Bool {
    let labels = server.split(separator: ".")
    return labels.contains("svc")
      || labels.indices.contains { hosts.contains(labels[...$0].joined(separator: ".")) }
  }
}
