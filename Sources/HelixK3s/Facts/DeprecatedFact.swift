import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// Deprecated APIs that clients have requested from a server and that a later version removes.
package struct DeprecatedAPIs: Sendable, Hashable {
  struct API: Sendable, Hashable {
    /// The group, version and resource, such as `policy/v1beta1 podsecuritypolicies`.
    var name: String
    /// The version that removes it, such as `1.25`.
    var removedIn: String

    fileprivate var minor: Int? { removedIn.split(separator: ".").last.flatMap { Int($0) } }
  }

  var apis: [API]

  /// Returns the APIs that a version no longer serves.
  func missing(in version: K3sVersion) -> [API] {
    apis.filter { api in api.minor.map { $0 <= version.minor } ?? false }
  }

  /// Returns a fact that reads the metrics only if the minor version changes, because they are many megabytes.
  static func fact(_ wanted: K3sVersion) -> Fact<DeprecatedAPIs> {
    Fact<DeprecatedAPIs>(
      "k3s-deprecated",
      command: """
        \(ScriptLibrary.kubectl)
        if helix_served; then
          case $(timeout 10 \(K3sPaths.binary) --version 2>/dev/null) in
          'k3s version v\(wanted.major).\(wanted.minor).'*) ;;
          *) helix_kubectl get --raw /metrics |
            sed -n 's/^apiserver_requested_deprecated_apis{\\(.*\\)} 1.*/deprecated \\1/p' | sort -u ;;
          esac
        fi
        """,
      parse: { answer throws(Diagnostic) in DeprecatedAPIs(answer) },
      summary: { $0.apis.map(\.name).joined(separator: ", ") })
  }

  private init(_ answer: FactAnswer) {
    apis = FactLines(answer.output).all("deprecated").compactMap { line in
      let labels = Self.labels(line)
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
  private static func labels(_ text: String) -> [String: String] {
    let pairs = text.split(separator: "\",").compactMap { pair -> (String, String)? in
      let halves = pair.split(separator: "=", maxSplits: 1)
      guard halves.count == 2 else { return nil }
      return (String(halves[0]), halves[1].filter { $0 != "\"" })
    }
    return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
  }
}

// MARK: - Minor version upgrades

extension DeprecatedAPIs {
  /// Returns a query for every server, because each counts only the requests that it served.
  package static func requiredFacts(_ cluster: K3sCluster) -> [FactQuery] {
    cluster.servers.map { FactQuery(fact(cluster.version.value), on: $0.host) }
  }

  /// Returns a warning if an upgrade of the minor version, by either strategy, removes APIs that are in use.
  package static func warning(
    _ cluster: K3sCluster, from: K3sVersion, to: K3sVersion, _ facts: inout FactReader
  ) throws(Diagnostic) -> Diagnostic? {
    guard to.minor != from.minor else { return nil }
    let fact = fact(cluster.version.value)
    var missing: Set<API> = []
    for server in try ClusterState.read(cluster, &facts).runningServers {
      missing.formUnion(try facts.read(fact, on: server.host).missing(in: to))
    }
    guard !missing.isEmpty else { return nil }
    let descriptions = missing.map { "\($0.name) (removed in \($0.removedIn))" }.sorted()
    return Diagnostic(
      "\(to) removes APIs that are still in use: \(descriptions.joined(separator: ", "))",
      reason: "requests to these APIs will fail after the upgrade",
      remedy: "migrate manifests and clients to the newer API first",
      at: cluster.version.location, severity: .warning)
  }
}
