/// Linode's API as plans need it: facts to read, machines and firewalls to change.
package protocol LinodeService: Sendable {
  /// Answers a query in JSON, with the keys that the values below have here.
  func answer(_ query: LinodeQuery) async throws -> String
  /// Creates a machine, unless one of its name is there already.
  ///
  /// - Returns: its id.
  /// - Throws: a `Diagnostic`, also when the machine of that name belongs to somebody else.
  @discardableResult
  func create(
    _ name: String, from template: MachineTemplate, cluster: String, userData: SecretValue
  ) async throws -> Int
  /// Deletes a machine; one that is gone already is no error.
  func deleteMachine(_ id: Int) async throws
  /// Creates a firewall, or gives the one with its label these rules.
  func write(_ firewall: LinodeFirewall) async throws
}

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
  /// Reads a machine in an answer of `LinodeService`.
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

  /// Reads a type in an answer of `LinodeService`.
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

/// All that makes a machine of a pool but its name and its user data.
package struct MachineTemplate: Hashable, Sendable, Codable {
  package var pool: String
  /// The cluster's name; two clusters may share one.
  package var cluster: String
  package var region: String
  package var type: String
  package var image: String
  /// The firewall's label.
  package var firewall: String
  package var authorizedKeys: [String]
  /// Tells machines of an earlier template from new ones.
  package var digest: String

  package init(
    pool: String, cluster: String, region: String, type: String, image: String, firewall: String,
    authorizedKeys: [String], digest: String
  ) {
    self.pool = pool
    self.cluster = cluster
    self.region = region
    self.type = type
    self.image = image
    self.firewall = firewall
    self.authorizedKeys = authorizedKeys
    self.digest = digest
  }
}

extension MachineTemplate {
  /// Before it is encoded, as Linode's own cluster provider keeps to it; the API's docs say "65535 bytes, or about
  /// 16kb encoded", which cannot both be.
  private static let maximumUserDataSize = 16_384

  /// - Throws: a `Diagnostic` when user data is longer than Linode takes.
  package static func check(userDataSize size: Int, of pool: String) throws(Diagnostic) {
    guard size > maximumUserDataSize else { return }
    throw Diagnostic(
      "the user data of \(pool) has \(size) bytes", reason: "Linode takes \(maximumUserDataSize)",
      remedy: "make the file that linode.yaml names as user-data shorter, or let it download")
  }

  /// The lowest free numbers behind the pool's name.
  ///
  /// Labels are unique in an account, so two who create the same machine get one.
  package static func names(_ count: Int, pool: String, taken: Set<String>) -> [String] {
    var names: [String] = []
    var number = 1
    while names.count < count {
      let name = "\(pool)-\(number)"
      if !taken.contains(name) { names.append(name) }
      number += 1
    }
    return names
  }
}

/// How many machines pools are to have: a ConfigMap, so that all servers and helix-infra agree.
package enum PoolSizes {
  package static let name = "helix-infra-pools"
  /// The label that names a node's pool.
  package static let label = "helix.infra/pool"
  /// Stands in user data where the token goes that a machine joins with.
  package static let joinTokenMark = "@HELIX_JOIN_TOKEN@"

  /// POSIX sh that saves a size, for a server.
  package static func script(pool: String, size: Int) -> String {
    """
    # save the size \(size) of the pool \(pool)
    set -e
    k3s kubectl -n kube-system get configmap \(name) -o name >/dev/null 2>&1 ||
      k3s kubectl -n kube-system create configmap \(name) >/dev/null
    k3s kubectl -n kube-system patch configmap \(name) --type merge \\
      -p '{"data":{"\(pool)":"\(size)"}}' >/dev/null
    """
  }
}

/// The Secret with the certificate by which cluster-autoscaler and `helix-autoscaler` know each other.
package enum AutoscalerCertificate {
  package static let name = "cluster-autoscaler-externalgrpc"
}
