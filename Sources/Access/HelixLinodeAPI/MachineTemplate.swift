package import HelixModel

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
  /// The maximum size of user data before encoding, as enforced by Linode's own cluster provider.
  ///
  /// The API documentation is contradictory: "65535 bytes, or about 16kb encoded".
  private static let maximumUserDataSize = 16_384

  /// Throws a `Diagnostic` if the user data exceeds Linode's limit.
  package static func check(userDataSize size: Int, of pool: String) throws(Diagnostic) {
    guard size > maximumUserDataSize else { return }
    throw Diagnostic(
      "the user data of pool \(pool) is too large (\(size) bytes)",
      reason: "Linode allows at most \(maximumUserDataSize) bytes",
      remedy:
        "shorten the user-data file named in linode.yaml, or have it download the rest at boot")
  }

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
