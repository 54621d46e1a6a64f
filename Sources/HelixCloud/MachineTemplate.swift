package import HelixModel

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
