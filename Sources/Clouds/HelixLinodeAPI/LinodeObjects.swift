internal import FoundationEssentials
internal import HelixModel

/// A Linode instance in an API response.
struct Instance: Decodable, Identifiable {
  let id: Int
  let label: String
  let status: String
  /// The creation time in UTC, without a zone suffix: `2018-01-02T03:04:05`.
  let created: String
  let tags: [String]

  /// The instance as a pool machine; nil if it lacks the pool tags.
  var machine: LinodeMachine? {
    let tags = Tags(self.tags)
    guard let pool = tags.pool, let cluster = tags.caHash, let template = tags.template else {
      return nil
    }
    return LinodeMachine(
      id: id, name: label, pool: pool, cluster: cluster, template: template, status: status,
      created: secondsSince1970, lifetime: tags.lifetime)
  }

  private var secondsSince1970: Int { UTCTimestamp.seconds(created) ?? 0 }
}

/// The tags that identify a machine's cluster, pool and template.
///
/// Each tag is limited to 50 characters.
struct Tags {
  let texts: [String]

  init(_ texts: [String]) { self.texts = texts }

  init(_ template: MachineTemplate, caHash: String) {
    let expiry: [String] = template.lifetime.map { ["helix-expires-after:\($0)"] } ?? []
    texts =
      [
        Self.cluster(template.cluster), "helix-ca:\(LinodeMachine.caHashPrefix(caHash))",
        "helix-pool:\(template.pool)", "helix-template:\(template.digest)",
      ] + expiry
  }

  static func cluster(_ name: String) -> String { String("helix-cluster:\(name)".prefix(50)) }

  var caHash: String? { tagValue("helix-ca:") }
  var pool: String? { tagValue("helix-pool:") }
  var template: String? { tagValue("helix-template:") }
  var lifetime: Int? { tagValue("helix-expires-after:").flatMap { Int($0) } }

  func hasSameClusterAndPool(as other: [String]) -> Bool {
    let other = Tags(other)
    return caHash == other.caHash && pool == other.pool
  }

  private func tagValue(_ key: String) -> String? {
    texts.first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.utf8.count)) }
  }
}

/// The request body that creates an instance.
struct NewInstance: Encodable {
  private struct Metadata: Encodable { let user_data: String }

  /// A public Linode interface with an automatic address, as in linodego's TestInstance_CreateWithLinodeInterfaces.
  private struct Interface: Encodable {
    struct Address: Encodable {
      let address = "auto"
      let primary = true
    }
    struct IPv4: Encodable { let addresses = [Address()] }
    struct Public: Encodable { let ipv4 = IPv4() }

    let firewall_id: Int
    let `public` = Public()
  }

  private let label, region, type, image, root_pass: String
  private let authorized_keys: [String]
  let tags: [String]
  /// The firewall's ID, valid only with legacy interfaces.
  ///
  /// With a Linode interface, the firewall is set on the interface instead (OpenAPI, post-linode-instance).
  private var firewall_id: Int?
  private var interface_generation = "legacy_config"
  private var interfaces: [Interface]?
  private let metadata: Metadata

  init(
    label: String, template: MachineTemplate, cluster: String, firewall: Int, userData: Data
  ) {
    self.label = label
    region = template.region
    type = template.type
    image = template.image
    // Linode requires a strong root password. This one is random and never stored.
    let random = (0..<24).map { _ in UInt8.random(in: .min ... .max) }
    root_pass = "aA1!" + Base64.encode(random)
    authorized_keys = template.authorizedKeys
    tags = Tags(template, caHash: cluster).texts
    firewall_id = firewall
    metadata = Metadata(user_data: userData.base64EncodedString())
  }

  /// A copy of the request that uses a Linode interface with the same firewall.
  ///
  /// Nil if the request already uses a Linode interface.
  var withLinodeInterface: NewInstance? {
    guard let firewall = firewall_id else { return nil }
    var instance = self
    instance.firewall_id = nil
    instance.interface_generation = "linode"
    instance.interfaces = [Interface(firewall_id: firewall)]
    return instance
  }
}

/// A firewall in an API response.
struct Firewall: Decodable, Identifiable {
  let id: Int
  let status: String
  let rules: FirewallRules

  /// Whether Linode enforces the rules.
  var isEnabled: Bool { status == "enabled" }
}

struct NewFirewall: Encodable {
  let label: String
  let rules: FirewallRules
}

/// The inbound and outbound rules of a firewall.
struct FirewallRules: Codable {
  private struct Rule: Codable {
    struct Addresses: Codable {
      var ipv4: [String]?
      var ipv6: [String]?
    }

    var action: String
    var label: String?
    var `protocol`: String
    var ports: String?
    var addresses: Addresses?
  }

  /// The maximum number of addresses per rule.
  private static let maximumAddresses = 255
  private static let protocols = ["TCP", "UDP", "ICMP", "IPENCAP"]

  private var inbound: [Rule]?
  private var inbound_policy: String?
  private var outbound: [Rule]?
  private var outbound_policy: String?

  init(_ firewall: LinodeFirewall) {
    inbound = Self.inboundRules(from: firewall.networks)
    inbound_policy = "DROP"
    outbound = []
    outbound_policy = "ACCEPT"
  }

  private static func inboundRules(from networks: [String]) -> [Rule] {
    stride(from: 0, to: networks.count, by: maximumAddresses).flatMap { start in
      let some = networks[start...].prefix(maximumAddresses)
      let six = some.filter { $0.contains(":") }
      let four = some.filter { !$0.contains(":") }
      return protocols.map { name in
        Rule(
          action: "ACCEPT", label: "helix-infra", protocol: name,
          ports: ["TCP", "UDP"].contains(name) ? "1-65535" : nil,
          addresses: .init(ipv4: four.isEmpty ? nil : four, ipv6: six.isEmpty ? nil : six))
      }
    }
  }

  /// The allowed source networks, or nil if the rules are not in the form that helix-infra writes.
  var networks: [String]? {
    let found = (inbound ?? []).flatMap { rule in
      (rule.addresses?.ipv4 ?? []) + (rule.addresses?.ipv6 ?? [])
    }
    var seen: Set<String> = []
    let networks = found.filter { seen.insert($0).inserted }
    let wanted = FirewallRules(LinodeFirewall(label: "", networks: networks))
    return matches(wanted) ? networks : nil
  }

  private func matches(_ wanted: FirewallRules) -> Bool {
    let rules = { (rules: FirewallRules) in
      (rules.inbound ?? []).map { rule in
        "\(rule.action) \(rule.protocol) \(rule.ports ?? "") "
          + "\(rule.addresses?.ipv4 ?? []) \(rule.addresses?.ipv6 ?? [])"
      }
    }
    return inbound_policy == wanted.inbound_policy && outbound_policy == wanted.outbound_policy
      && (outbound ?? []).isEmpty && rules(self) == rules(wanted)
  }
}
