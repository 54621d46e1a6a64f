import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
import HelixManifests
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The Kubernetes objects that run cluster-autoscaler for the pools.
///
/// cluster-autoscaler calls `helix-autoscaler` on the same server, over the loopback interface.
struct PoolAutoscaler {
  static let name = "cluster-autoscaler"
  static let configMap = "\(name)-externalgrpc"
  private static let configPath = "/etc/cluster-autoscaler"

  let api: ClusterAPI
  let pools: [LinodeSpec.Pool]
  let location: SourceLocation

  /// Returns a resource for each object, each of which follows the previous one.
  func resources(after services: [ResourceAddress]) -> [any Resource] {
    var previous = services
    return objects(for: api.cluster.version.value).enumerated().map { index, manifest in
      let declared = ClusterObject(api: api, manifest: manifest, after: previous, bundle: Self.name)
      previous = [declared.address]
      return VersionedObject(declared: declared, cluster: api.cluster) { version in
        ClusterObject(api: api, manifest: objects(for: version)[index], bundle: Self.name)
      }
    }
  }

  /// Returns all objects, in dependency order.
  private func objects(for version: K3sVersion) -> [ManifestObject] {
    var objects = AutoscalerObjects(name: Self.name, minor: version.minor, location: location)
    objects.configuration = [configuration]
    // Use the priority expander to grow the cheapest suitable pool. `helix-autoscaler` derives the priorities from the
    // prices.
    objects.flags = [
      "--cloud-provider=externalgrpc", "--cloud-config=\(Self.configPath)/cloud-config",
      "--address=127.0.0.1:\(objects.port)", "--expander=priority,least-waste",
    ]
    let sources: ManifestValue = [
      ["configMap": ["name": .text(Self.configMap)]],
      ["secret": ["name": .text(AutoscalerCertificate.name)]],
    ]
    objects.volumes = [
      ["name": "config", "projected": ["defaultMode": 0o440, "sources": sources]]
    ]
    // Set `fsGroup` so that the pod can read the mounted files, which are not world-readable.
    let owner: ManifestValue = ["fsGroup": .number(AutoscalerObjects.user)]
    // Leave a failed server well within the five minutes for which `JoinHistory` stays valid.
    let evictions = ["not-ready", "unreachable"].map { (condition: String) -> ManifestValue in
      [
        "key": .text("node.kubernetes.io/\(condition)"), "operator": "Exists",
        "effect": "NoExecute", "tolerationSeconds": 30,
      ]
    }
    objects.podFields = [
      ("affinity", ControlPlanePods.affinity),
      ("tolerations", .list(ControlPlanePods.tolerations + evictions)), ("securityContext", owner),
    ]
    objects.containerFields = [
      (
        "volumeMounts", [["name": "config", "mountPath": .text(Self.configPath), "readOnly": true]]
      ),
      ("env", [["name": "HELIX_POOLS_DIGEST", "value": .text(poolsDigest)]]),
    ]
    return objects.all
  }

  /// A digest of the settings that shape the pools' nodes, so that a change restarts cluster-autoscaler.
  ///
  /// It models an empty pool on that pool's last node until it restarts (kubernetes/autoscaler,
  /// processors/nodeinfosprovider/mixed_nodeinfos_processor.go). A short `--node-info-cache-expire-time` would also
  /// discard correct models, and repeatedly buy a machine for a pod that fits only the template.
  private var poolsDigest: String {
    let agents: [String] =
      [api.cluster.agentSettings.hidingCredentials.displayText]
      + api.cluster.files(of: .agent).map(\.content.displayText)
    let shapes: [[String]] = pools.map { (pool: LinodeSpec.Pool) -> [String] in
      let machine: [String] = [pool.name, pool.type, pool.region, pool.image].map(\.value)
      let labels: [String] = pool.labels.map { "\($0.key)=\($0.value)" }.sorted()
      let userData: String = pool.userData?.value.displayText ?? ""
      return machine + labels + pool.taints + pool.kubeletArguments + [userData]
    }
    return shortDigest((agents + shapes.joined()).joined(separator: "\0"))
  }

  /// Restarts cluster-autoscaler, which otherwise avoids a pool for up to 30 minutes after failed scale-ups
  /// (kubernetes/autoscaler, utils/backoff/exponential_backoff.go).
  static let restartScript: String = renderScript(
    """
    \(ScriptLibrary.kubectl)
    helix_kubectl -n \(AutoscalerObjects.namespace) delete pods -l app.kubernetes.io/name=\(name) --wait=false
    """)

  /// The ConfigMap that configures the externalgrpc provider.
  ///
  /// The certificate is self-signed, so it also serves as the CA certificate.
  private var configuration: ManifestObject {
    let text = """
      address: \(AutoscalerService.address)
      cert: \(Self.configPath)/tls.crt
      key: \(Self.configPath)/tls.key
      cacert: \(Self.configPath)/tls.crt
      grpc_timeout: 30s

      """
    return ManifestValue.fields([("data", ["cloud-config": .text(text)])]).object(
      "v1", "ConfigMap", Self.configMap, in: AutoscalerObjects.namespace, at: location)
  }
}

/// An object whose content depends on the version of the servers.
///
/// A newer cluster-autoscaler waits for APIs that the servers do not have (kubernetes/autoscaler#9244).
private struct VersionedObject: Resource {
  /// The object for the version in cluster.yaml.
  let declared: ClusterObject
  let cluster: K3sCluster
  let object: @Sendable (K3sVersion) -> ClusterObject

  var address: ResourceAddress { declared.address }
  var location: SourceLocation? { declared.location }
  var dependencies: [Dependency] { declared.dependencies }
  var defersOnRefusal: Bool { declared.defersOnRefusal }
  var requiredFacts: [FactQuery] { declared.requiredFacts }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    (try? current(&facts))?.followUpFacts(&facts) ?? []
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try current(&facts).compare(&facts)
  }

  private func current(_ facts: inout FactReader) throws(Diagnostic) -> ClusterObject {
    object(try UpgradeRound.read(cluster, &facts).joinVersion(in: cluster))
  }
}
