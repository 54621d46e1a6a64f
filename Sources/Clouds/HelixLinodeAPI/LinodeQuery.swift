package import HelixModel

/// A read-only query that helix-infra sends to Linode's API during planning.
package enum LinodeQuery: Hashable, Sendable {
  /// Lists the machines in a cluster's pools, and the names taken by other machines.
  case machines(cluster: String, pools: [String])
  /// The specifications and price of a machine type in a region.
  case type(String, region: String)
  /// Whether an image supports cloud-init.
  case image(String)
  /// Whether a region exists.
  case region(String)
  case firewall(String)
}

extension LinodeQuery: LosslessStringConvertible {
  package var description: String {
    let words =
      switch self {
      case .machines(let cluster, let pools): ["machines", cluster] + pools
      case .type(let type, let region): ["type", type, region]
      case .image(let id): ["image", id]
      case .region(let id): ["region", id]
      case .firewall(let label): ["firewall", label]
      }
    return "[" + words.map { JSONText.write(.text($0)) }.joined(separator: ", ") + "]"
  }

  package init?(_ text: String) {
    let words = ((try? JSONReader.read(text))?.list ?? []).compactMap(\.text)
    switch (words.first, words.count) {
    case ("machines", 2...): self = .machines(cluster: words[1], pools: Array(words.dropFirst(2)))
    case ("type", 3): self = .type(words[1], region: words[2])
    case ("image", 2): self = .image(words[1])
    case ("region", 2): self = .region(words[1])
    case ("firewall", 2): self = .firewall(words[1])
    default: return nil
    }
  }
}

/// A machine of a pool, as Linode lists it.
package struct LinodeMachine: Hashable, Sendable, Encodable {
  package var id: Int
  /// The machine's label at Linode, which is also its node name.
  package var name: String
  package var pool: String
  /// A prefix of the CA hash of the machine's cluster.
  package var cluster: String
  /// The digest of the template from which the machine was created.
  package var template: String
  /// The status that Linode reports, such as `provisioning`, `booting`, `running` or `deleting`.
  package var status: String
  /// The creation time, in seconds since 1970.
  package var created: Int
  /// See `MachineTemplate.lifetime`.
  package var lifetime: Int?

  package init(
    id: Int, name: String, pool: String, cluster: String, template: String, status: String,
    created: Int, lifetime: Int? = nil
  ) {
    self.id = id
    self.name = name
    self.pool = pool
    self.cluster = cluster
    self.template = template
    self.status = status
    self.created = created
    self.lifetime = lifetime
  }

  /// The provider ID of the machine's node in Kubernetes.
  package var providerID: String { Self.providerID(id) }
  package static func providerID(_ id: Int) -> String { "linode://\(id)" }

  package var isLeaving: Bool { status == "deleting" }
  package var isPoweredOff: Bool { status == "offline" || status == "shutting_down" }

  /// The suffix of the pool tag and label of a machine that `pool check` has created.
  ///
  /// No pool name has a dot, so the machine is a member of no pool. Resets and failovers still find it.
  package static let checkSuffix = ".check"

  /// The pool that the machine was created to check; nil for a member of a pool.
  package var checkedPool: String? {
    pool.hasSuffix(Self.checkSuffix) ? String(pool.dropLast(Self.checkSuffix.utf8.count)) : nil
  }

  package func isExpired(at now: Int) -> Bool { lifetime.map { now >= created + $0 } ?? false }

  /// Returns a shortened CA hash that fits in a Linode tag and still identifies the cluster.
  package static func caHashPrefix(_ caHash: String) -> String {
    String(Substring(caHash.utf8.prefix(32)))
  }
}

extension LinodeMachine {
  /// Parses a machine from the response to a `LinodeQuery`.
  package init?(_ json: YAMLNode) {
    let json = json.mapping
    guard let id = json?.number("id"), let name = json?["name"]?.text,
      let pool = json?["pool"]?.text, let cluster = json?["cluster"]?.text,
      let template = json?["template"]?.text, let status = json?["status"]?.text,
      let created = json?.number("created")
    else { return nil }
    self.init(
      id: id, name: name, pool: pool, cluster: cluster, template: template, status: status,
      created: created, lifetime: json?.number("lifetime"))
  }
}

extension Mapping {
  fileprivate func number(_ key: String) -> Int? { self[key]?.scalarText.flatMap { Int($0) } }
}

/// The specifications of a Linode type, and its price in one region.
package struct LinodeType: Hashable, Sendable, Encodable {
  package var id: String
  /// The hourly price, in millionths of a US dollar.
  package var price: Int
  /// The memory size in megabytes.
  package var memory: Int
  /// The disk size in megabytes.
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

  /// Parses a type from the response to a `LinodeQuery`.
  package init?(_ json: YAMLNode) {
    let json = json.mapping
    guard let id = json?["id"]?.text, let price = json?.number("price"),
      let memory = json?.number("memory"), let disk = json?.number("disk"),
      let cores = json?.number("cores")
    else { return nil }
    self.init(id: id, price: price, memory: memory, disk: disk, cores: cores)
  }
}

/// A change of a machine's power state, which keeps its disks.
package enum LinodePowerAction: String, Hashable, Sendable, Codable {
  case boot, shutdown
}

/// Whether an image supports cloud-init.
///
/// A machine needs cloud-init to run the script that joins it to the cluster.
package enum LinodeImageSupport: String, Hashable, Sendable {
  case cloudInit = "cloud-init"
  case noCloudInit = "no-cloud-init"
  /// Linode has no public image with that ID.
  case notFound = "not-found"
  /// The image is private, so a pool's token cannot read it.
  case unverified
}

/// A firewall that allows all outbound traffic and restricts inbound traffic to the given networks.
package struct LinodeFirewall: Hashable, Sendable, Codable {
  package var label: String
  /// The allowed networks in CIDR notation, sorted.
  package var networks: [String]

  package init(label: String, networks: [String]) {
    self.label = label
    self.networks = networks
  }
}
