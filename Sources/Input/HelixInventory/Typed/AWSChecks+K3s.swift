internal import HelixModel
import HelixSpec

/// Validation of the keys that a target's `k3s` section may override.
///
/// `ConfigChecks` validates the values when the target's inventory is read.
extension AWSDocument {
  static func overrideProblems(_ target: Fields) -> [Diagnostic] {
    guard let k3s = target.fields("k3s") else { return [] }
    return AWSSpec.K3sOverrides(k3s).entries.compactMap(overrideProblem)
  }

  private static func overrideProblem(_ entry: Mapping.Entry) -> Diagnostic? {
    let name = entry.flagName
    let generated: String? =
      ["node-name", "server"].contains(name) ? "helix-infra sets it for each instance" : nil
    if let reason = AWSSpec.K3sOverrides.reasonToKeep(name) ?? generated {
      return Diagnostic(
        "a failover target cannot override \"\(name)\"", reason: reason, remedy: "remove it",
        at: entry.keyLocation)
    }
    if name != entry.key {
      return Diagnostic(
        "a failover target cannot append to \"\(name)\"", reason: "an override replaces the value",
        remedy: "remove the \"+\", and list all items", at: entry.keyLocation)
    }
    if K3sFlags[name] == nil, entry.value.value == .null || entry.value.list?.isEmpty == true,
      let remedy = correction(of: name, among: K3sFlags.all.map(\.name))
    {
      return Diagnostic("unknown k3s flag \"\(name)\"", remedy: remedy, at: entry.keyLocation)
    }
    guard ClusterTemplates.containsTemplate(entry.value) else { return addressProblem(entry) }
    return Diagnostic(
      "templates are not supported in aws.yaml", reason: "this file is read without host variables",
      remedy: "replace the template with a literal value", at: entry.value.location)
  }

  /// An error, unlike in cluster.yaml, because k3s first reads an override after the primary site has stopped.
  private static func addressProblem(_ entry: Mapping.Entry) -> Diagnostic? {
    guard entry.value.value != .null, let address = SiteAddresses.invalidAddresses(in: entry).first
    else { return nil }
    return Diagnostic(
      "\(entry.key) must be an IP address, but is \"\(address.value)\"",
      reason: "k3s would fail to start at the target",
      remedy: "remove it; k3s detects the address of each instance", at: entry.keyLocation)
  }
}
