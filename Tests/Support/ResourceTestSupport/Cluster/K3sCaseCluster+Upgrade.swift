@testable import HelixCluster
import HelixModel
import HelixSpec

/// Parsing of the upgrade, OS update and registry declarations.
extension K3sCaseCluster {
  mutating func parseUpgrade(_ word: String, _ rest: [String]) throws {
    var spec = upgrade ?? defaultUpgrade
    switch word {
    case "upgrade": spec.strategy = UpgradeSpec.Strategy(rawValue: rest[0]) ?? .ssh
    case "through":
      spec.intermediateVersions = try rest.map { text in
        guard let version = K3sVersion(text) else {
          throw Diagnostic("invalid k3s version \"\(text)\"")
        }
        return Located(version, at: placeholderLocation)
      }
    case "upgrade-servers": spec.servers = parsePlanSpec(rest)
    default: spec.agents = parsePlanSpec(rest)
    }
    upgrade = spec
  }

  private var defaultUpgrade: UpgradeSpec {
    UpgradeSpec(
      strategy: .ssh,
      controller: UpgradeSpec.Controller(version: Located("v0.13.4", at: placeholderLocation)),
      servers: UpgradeSpec.PlanSpec(location: placeholderLocation),
      agents: UpgradeSpec.PlanSpec(location: placeholderLocation),
      location: placeholderLocation)
  }

  private func parsePlanSpec(_ words: [String]) -> UpgradeSpec.PlanSpec {
    var plan = UpgradeSpec.PlanSpec(location: placeholderLocation)
    for word in words {
      let halves = word.split(separator: "=").map(String.init)
      switch (halves[0], halves.last) {
      case ("concurrency", let number?): plan.concurrency = Int(number) ?? 1
      case ("drain", let seconds?): plan.drain = UpgradeSpec.Drain(timeout: Int(seconds) ?? 300)
      case ("cordon", let value?): plan.cordon = value == "true"
      case ("disable-eviction", _): plan.drain?.disableEviction = true
      default: break
      }
    }
    return plan
  }

  func osUpdateSpec(_ words: [String]) -> OSUpdateSpec {
    let plan = parsePlanSpec(words)
    let reboot = words.first { $0.hasPrefix("reboot=") }?.dropFirst(7)
    var update = OSUpdateSpec()
    update.reboot = reboot.flatMap { OSUpdateSpec.Reboot(rawValue: String($0)) } ?? .whenRequired
    update.concurrency = plan.concurrency
    update.drain = words.contains("no-drain") ? nil : plan.drain ?? UpgradeSpec.Drain()
    return update
  }

  /// The fingerprint that a host reports if its registries.yaml matches the declaration.
  var registriesFingerprint: String {
    var problems: [Diagnostic] = []
    guard let registries,
      let text = try? PlainFingerprints().fingerprint(
        of: RegistriesFile(Located(registries, at: placeholderLocation), &problems).content)
    else { return "none" }
    return text
  }
}
