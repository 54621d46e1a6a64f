import HelixCluster
import HelixModel
import HelixSpec

/// Detects failover dependencies that appear to be hosted at the primary site.
///
/// Such services would be lost together with the site. Detection uses only names and addresses, because DNS results
/// depend on the operator's network.
struct OnSiteServices {
  /// The names and addresses of the primary site's hosts and of the cluster's endpoint.
  let siteHosts: [String]

  /// Returns warnings for the snapshot bucket, the k3s mirror and the registries.
  static func warnings(_ inventory: Inventory) -> [Diagnostic] {
    guard let cluster = inventory.cluster else { return [] }
    let services = OnSiteServices(inventory)
    let single = [services.bucketWarning(cluster, inventory), services.mirrorWarning(cluster)]
    return single.compactMap { $0 } + services.registryWarnings(cluster)
  }

  /// Returns why a URL or `HOST:PORT` appears to be at the primary site; nil if it does not.
  func evidence(for url: String) -> String? {
    let host = urlAuthority(of: url).host
    guard !host.isEmpty else { return nil }
    if siteHosts.contains(where: { urlAuthority(of: $0).host == host }) {
      return "\(host) is a host of the inventory or the cluster's endpoint"
    }
    guard isPrivateHost(host) else { return nil }
    return "\(host) is not a public \(IPAddress(host) == nil ? "DNS name" : "address")"
  }

  private func bucketWarning(_ cluster: ClusterSpec, _ inventory: Inventory) -> Diagnostic? {
    // Ignore invalid bucket settings here, because the snapshot check reports them.
    guard let bucket = try? SnapshotBucket(cluster, inventory), let endpoint = bucket.endpoint
    else { return nil }
    let key = "etcd-s3-endpoint"
    let setting = cluster.k3s.serverConfig[key] ?? cluster.k3s.config[key]
    return warning(
      "the snapshot bucket", endpoint, effect: "without the bucket, a failover is impossible",
      remedy: "set \(key) to an object store outside the primary site", at: setting?.location)
  }

  private func mirrorWarning(_ cluster: ClusterSpec) -> Diagnostic? {
    guard case .mirror(let url) = cluster.k3s.artifacts else { return nil }
    return warning(
      "the k3s mirror", url,
      effect: "without the mirror, only a machine that has k3s in its cache can fail over",
      remedy: "set k3s.artifacts.mirror in cluster.yaml to a mirror outside the primary site",
      at: nil)
  }

  private func registryWarnings(_ cluster: ClusterSpec) -> [Diagnostic] {
    guard let mirrors = cluster.k3s.registries?.value["mirrors"]?.mapping else { return [] }
    var warnings: [Diagnostic?] = []
    for registry in mirrors.entries {
      let endpoints: [YAMLNode] = registry.value.mapping?["endpoint"]?.list ?? []
      // Without an endpoint, images come from the registry itself.
      if endpoints.isEmpty, registry.key != "*" {
        warnings.append(
          registryWarning("registry \(registry.key)", registry.key, at: registry.keyLocation))
      }
      for endpoint in endpoints {
        guard let url = endpoint.text else { continue }
        warnings.append(
          registryWarning("a mirror of registry \(registry.key)", url, at: endpoint.location))
      }
    }
    return warnings.compactMap { $0 }
  }

  private func registryWarning(
    _ service: String, _ url: String, at location: SourceLocation
  ) -> Diagnostic? {
    warning(
      service, url, effect: "after a failover, images that only it provides cannot be pulled",
      remedy: "make sure that the images are also available outside the primary site", at: location)
  }

  private func warning(
    _ service: String, _ url: String, effect: String, remedy: Remedy, at location: SourceLocation?
  ) -> Diagnostic? {
    guard let reason = evidence(for: url) else { return nil }
    let place: Diagnostic.Place? = location.map { .source($0) }
    return Diagnostic(
      "\(service) appears to be at the primary site", reason: "\(reason); \(effect)",
      remedy: remedy, at: place, severity: .warning)
  }
}

extension OnSiteServices {
  init(_ inventory: Inventory) {
    var hosts: [String] = inventory.hosts.flatMap { [$0.name.rawValue, $0.connection.address] }
    if let endpoint = inventory.cluster?.k3s.endpoint { hosts.append(endpoint.value) }
    self.init(siteHosts: hosts)
  }
}
