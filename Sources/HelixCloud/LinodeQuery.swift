package import HelixModel

/// What a plan asks of Linode's API.
package enum LinodeQuery: Hashable, Sendable {
  /// The machines of some pools of a cluster, and the names that others have.
  case machines(cluster: String, pools: [String])
  /// What a type is and costs in a region.
  case type(String, region: String)
  case firewall(String)
}

extension LinodeQuery: LosslessStringConvertible {
  package var description: String {
    let words =
      switch self {
      case .machines(let cluster, let pools): ["machines", cluster] + pools
      case .type(let type, let region): ["type", type, region]
      case .firewall(let label): ["firewall", label]
      }
    return "[" + words.map { JSONText.write(.text($0)) }.joined(separator: ", ") + "]"
  }

  package init?(_ text: String) {
    let words = ((try? JSONReader.read(text))?.list ?? []).compactMap(\.text)
    switch (words.first, words.count) {
    case ("machines", 2...): self = .machines(cluster: words[1], pools: Array(words.dropFirst(2)))
    case ("type", 3): self = .type(words[1], region: words[2])
    case ("firewall", 2): self = .firewall(words[1])
    default: return nil
    }
  }
}

/// A machine of a pool, as Linode lists it.
package struct LinodeMachine: Hashable, Sendable, Encodable {
  package var id: Int
  /// Its label at Linode, which is the name of its node as well.
  package var name: String
  package var pool: String
  /// The beginning of the CA hash of the cluster that it is part of.
  package var cluster: String
  /// The digest of the template that it was made from.
  package var template: String
  /// Linode's word: `provisioning`, `booting`, `running`, `deleting`.
  package var status: String
  /// Seconds since 1970.
  package var created: Int

  package init(
    id: Int, name: String, pool: String, cluster: String, template: String, status: String,
    created: Int
  ) {
    self.id = id
    self.name = name
    self.pool = pool
    self.cluster = cluster
    self.template = template
    self.status = status
    self.created = created
  }

  /// How the machine's node is known to Kubernetes.
  package var providerID: String { Self.providerID(id) }
  package static func providerID(_ id: Int) -> String { "linode://\(id)" }

  package var isLeaving: Bool { status == "deleting" }

  /// So many digits of a CA hash tell clusters apart, and fit into a tag.
  package static func clusterMark(_ caHash: String) -> String {
    String(Substring(caHash.utf8.prefix(32)))
  }
}

extension LinodeMachine {
  /// Reads a machine in an answer to a `LinodeQuery`.
  package init?(_ json: YAMLNode) {
    let json = json.mapping
    guard let id = json?.number("id"), let name = json?["name"]?.text,
      let pool = json?["pool"]?.text, let cluster = json?["cluster"]?.text,
      let template = json?["template"]?.text, let status = json?["status"]?.text,
      let created = json?.number("created")
    else { return nil }
    self.init(
      id: id, name: name, pool: pool, cluster: cluster, template: template, status: status,
      created: created)
  }
}

extension Mapping {
  fileprivate func number(_ key: String) -> Int? { self[key]?.scalarText.flatMap { Int($0) } }
}

/// What a Linode type is, and what it costs in one region.
package struct LinodeType: Hashable, Sendable, Encodable {
  package var id: String
  /// Millionths of a US dollar an hour.
  package var price: Int
  /// Megabytes.
  package var memory: Int
  /// Megabytes.
  package var disk: Int
  package var cores: Int

  package init(id: String, price: Int, memory: Int, disk: Int, cores: Int) {
    self.id = id
    self.price = price
    self.memory = memory
    self.disk = disk
    self.cores = cores
  }
}

extension LinodeType: CustomStringConvertible {
  package var description: String { "\(id) \(price) \(memory) \(disk) \(cores)" }

  /// Reads a type in an answer to a `LinodeQuery`.
  package init?(_ json: YAMLNode) {
    let json = json.mapping
    guard let id = json?["id"]?.text, let price = json?.number("price"),
      let memory = json?.number("memory"), let disk = json?.number("disk"),
      let cores = json?.number("cores")
    else { return nil }
    self.init(id: id, price: price, memory: memory, disk: disk, cores: cores)
  }
}

/// A firewall that lets some networks in, and the machines out.
package struct LinodeFirewall: Hashable, Sendable, Codable {
  package var label: String
  /// Networks with their prefix, in order.
  package var networks: [String]

  package init(label: String, networks: [String]) {
    self.label = label
    self.networks = networks
  }
}
