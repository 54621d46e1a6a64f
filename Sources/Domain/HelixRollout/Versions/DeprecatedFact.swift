package import HelixCluster
import HelixKubernetes
import HelixModel
package import HelixPlan
import HelixSpec

/// The deprecated APIs and Helm chart values in use in a cluster.
package struct DeprecatedAPIs: Sendable, Hashable {
  struct API: Sendable, Hashable {
    /// The group, version and resource, such as `policy/v1beta1 podsecuritypolicies`.
    var name: String
    /// The Kubernetes version that removes the API, such as `1.25`.
    var removedIn: String

    fileprivate var minor: Int? { removedIn.split(separator: ".").last.flatMap { Int($0) } }
  }

  /// The deprecated APIs that clients have requested from the server.
  var apis: [API]
  /// The Helm release that owns the Gateway API CRDs, as `NAMESPACE/NAME`.
  ///
  /// The value is `/` if Helm did not install the CRDs, and nil if the CRDs are absent.
  var gatewayAPIOwner: String?
  /// Whether Traefik's HelmChartConfig has the key `kubernetesIngressNginx`.
  var usesTraefikNginxProvider = false
  /// The UpgradePlans with which another tool upgrades k3s; read only before an upgrade over SSH.
  var foreignPlans: [String] = []

  /// Returns the APIs that a version no longer serves.
  func removedAPIs(in version: K3sVersion) -> [API] {
    apis.filter { api in api.minor.map { $0 <= version.minor } ?? false }
  }

  /// Returns a fact that queries the API only if the server's version differs from `wanted`.
  ///
  /// If the cluster follows a release channel, the Gateway API and Traefik checks are skipped. They would run for
  /// almost every plan, and such plans show no upgrade warnings.
  static func fact(_ wanted: K3sVersion, upgrade: UpgradeSpec? = nil) -> Fact<DeprecatedAPIs> {
    let followsChannel = upgrade?.channel != nil
    let readsGateway = !followsChannel && ReleaseFeature.gatewayAPI.isIncludedIn(wanted)
    let readsTraefik = !followsChannel && ReleaseFeature.traefikChart40.isIncludedIn(wanted)
    return Fact<DeprecatedAPIs>(
      "k3s-deprecated",
      command: .deprecatedFact(
        wanted: wanted.description, readsGateway: readsGateway, readsTraefik: readsTraefik,
        planRows: upgrade?.strategy == .controller ? "" : ForeignUpgradePlans.jsonPath),
      parse: { answer throws(Diagnostic) in DeprecatedAPIs(answer) },
      summary: { $0.apis.map(\.name).joined(separator: ", ") })
  }

  private init(_ answer: FactAnswer) {
    let lines = FactLines(answer.output)
    gatewayAPIOwner = lines["gateway-api"]
    usesTraefikNginxProvider = lines.has("traefik-nginx")
    foreignPlans = ForeignUpgradePlans.names(in: lines)
    apis = lines.all("deprecated").compactMap { line in
      let labels = Self.parseLabels(line)
      guard let resource = labels["resource"], let removed = labels["removed_release"],
        !removed.isEmpty
      else { return nil }
      let group = [labels["group"], labels["version"]].compactMap(\.self).filter { !$0.isEmpty }
      let path = [resource, labels["subresource"] ?? ""].filter { !$0.isEmpty }
      return API(
        name: "\(group.joined(separator: "/")) \(path.joined(separator: "/"))", removedIn: removed)
    }
  }

  /// Parses labels such as `group="policy",version="v1beta1"`; their values contain no quotation marks.
  private static func parseLabels(_ text: String) -> [String: String] {
    let pairs = text.split(separator: "\",").compactMap { pair -> (String, String)? in
      let parts = pair.split(separator: "=", maxSplits: 1)
      guard parts.count == 2 else { return nil }
      return (String(parts[0]), parts[1].filter { $0 != "\"" })
    }
    return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
  }
}

// MARK: - In a plan

extension DeprecatedAPIs {
  /// Returns one query per server, because each API server counts only its own requests.
  package static func requiredFacts(_ cluster: K3sCluster) -> [FactQuery] {
    let shared = fact(of: cluster)
    return cluster.servers.map { FactQuery(shared, on: $0.host) }
  }

  static func fact(of cluster: K3sCluster) -> Fact<DeprecatedAPIs> {
    fact(cluster.version.value, upgrade: cluster.upgrade)
  }
}
