import HelixCluster
import HelixClusterRecord
import HelixModel
import HelixSpec

/// One run of a target's `hook`, which adapts a restored cluster to a site.
struct SiteHook: Equatable {
  let command: String
  /// The target that declares the hook.
  let target: SiteName
  /// The site whose settings the hook applies.
  let site: SiteName

  /// Returns the hooks that adapt a snapshot from `source` to `destination`, in order.
  ///
  /// A snapshot from another target has the changes of that target's hook. That hook first reverts them as in a
  /// failback, because neither this move's hook nor a later failback knows about them.
  static func all(
    of target: AWSSpec.Target, from source: SiteName?, to destination: SiteName,
    among targets: [AWSSpec.Target]
  ) -> [SiteHook] {
    guard target.platform == .ec2 || destination == .home else { return [] }
    var hooks: [SiteHook] = []
    if let former = targets.first(where: { $0.site == source }), former.site != target.site,
      let command = former.hook?.value
    {
      hooks.append(SiteHook(command: command, target: former.site, site: .home))
    }
    if let command = target.hook?.value {
      hooks.append(SiteHook(command: command, target: target.site, site: destination))
    }
    return hooks
  }

  /// Returns the hook's environment, without `KUBECONFIG`; `cluster` is the cluster as declared at `site`.
  func variables(_ cluster: K3sCluster, isDrill: Bool) -> [(String, String)] {
    let host: String = cluster.endpoint ?? cluster.servers.first?.address ?? ""
    return [
      ("HELIX_SITE", site.rawValue), ("HELIX_API_HOST", host),
      ("HELIX_API_PORT", "\(cluster.apiPort)"), ("HELIX_DRILL", "\(isDrill)"),
    ]
  }

  /// The line in the outline of a move.
  var outlineStep: String {
    "run the hook of \(target) for site \(site) while the scheduler is disabled: \(command)"
  }
}

extension ClusterRecord {
  /// Returns the site whose snapshot a move adapts to its destination, or nil if the destination needs no hook.
  func hookSource(for destination: SiteName, from origin: Origin) -> SiteName? {
    switch origin {
    case .lastSnapshot: return place
    case .snapshot(let chosen), .volumes(_, let chosen?): return SiteName(chosen.from)
    case .ownData where destination == place && isActiveSiteUnused:
      return snapshot.map { SiteName($0.from) } ?? SiteName.home
    case .ownData, .neverLeft, .beforeFailover, .volumes: return nil
    }
  }
}
