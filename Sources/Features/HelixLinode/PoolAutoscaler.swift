import HelixLinodeAPI
import HelixKubernetes
import HelixModel
import HelixSpec

/// The Kubernetes objects that run cluster-autoscaler for the pools.
///
/// cluster-autoscaler calls `helix-autoscaler` on the same server, over the loopback interface.
struct PoolAutoscaler {
  static let name = "cluster-autoscaler"
  static let configMap = "\(name)-externalgrpc"
  private static let configPath = "/etc/cluster-autoscaler"

  let version: K3sVersion
  let location: SourceLocation

  /// All objects, in dependency order.
  var all: [ManifestObject] {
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
    objects.podFields = ControlPlanePods.placement + [("securityContext", owner)]
    objects.containerFields = [
      ("volumeMounts", [["name": "config", "mountPath": .text(Self.configPath), "readOnly": true]])
    ]
    return objects.all
  }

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
