/// The settings of a pool machine, except for its name and user data.
package struct MachineTemplate: Hashable, Sendable, Codable {
  package var pool: String
  /// The cluster's name, which is not necessarily unique.
  package var cluster: String
  package var region: String
  package var type: String
  package var image: String
  /// The firewall's label.
  package var firewall: String
  package var authorizedKeys: [String]
  /// The template's digest, used to detect machines created from an outdated template.
  package var digest: String
  /// The seconds after its creation at which the machine of a pool check expires; nil if it is kept.
  package var lifetime: Int?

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
  /// The key of the node label whose value is the pool name.
  package static let poolLabel = "helix.infra/pool"

  /// Returns machine names made of the pool's name and the lowest free numbers.
  ///
  /// Labels are unique in an account, so two processes that choose the same name cannot create duplicate machines.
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
