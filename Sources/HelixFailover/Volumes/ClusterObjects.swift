import HelixKubernetes
import HelixModel
import HelixPlan

/// The Kubernetes objects that a restore of volumes depends on, as one server lists them.
struct ClusterObjects: Sendable {
  /// The taint that a server sets when it detects a failover; see site-check.sh.
  static let movedTaint = "helix.infra/moved"

  /// The server that listed them, and through which they are changed.
  let server: HostName
  let volumes: [NodeVolume]
  let pausable: [PausableObject]
  /// The nodes that have `movedTaint`.
  let taintedNodes: [String]
  let velero: VeleroObjects
  /// The claims that a controller's pod mounts, other than those of Jobs and of a restore, with that controller.
  let mounts: [(claim: ObjectName, controller: String)]

  private enum NodeColumn: String, ObjectColumn {
    static let table = "node"
    static let kinds = ["Node"]

    case taints = ".spec.taints[*].key"
  }

  private enum PodColumn: String, ObjectColumn {
    static let table = "pod"
    static let kinds = ["Pod"]

    case ownerKinds = ".metadata.ownerReferences[*].kind"
    case ownerNames = ".metadata.ownerReferences[*].name"
    case claims = ".spec.volumes[*].persistentVolumeClaim.claimName"
    case deleted = ".metadata.deletionTimestamp"
  }

  /// Whether a server's API is ready.
  static let isServed = Fact<Bool>(
    "failover-api-ready", command: kubectlScript(["get", "--raw", "/readyz"]),
    parse: { (answer) throws(Diagnostic) in answer.status == 0 }, summary: { "\($0)" })

  static func fact(on server: HostName) -> Fact<ClusterObjects> {
    let template =
      ObjectRow<PersistentVolume.Column>.template + ObjectRow<NodeVolume.ClaimColumn>.template
      + ObjectRow<PausableObject.Column>.template + ObjectRow<NodeColumn>.template
      + ObjectRow<PodColumn>.template + VeleroObjects.template
    return Fact<ClusterObjects>(
      "failover-objects",
      command: renderScript(
        PackageResources.volume_objects_fact_sh, ["template": template], using: [.kubectl]),
      parse: { (answer) throws(Diagnostic) in try ClusterObjects(answer, from: server) },
      summary: { "\($0.volumes.count) node-bound volumes" })
  }

  private init(_ answer: FactAnswer, from server: HostName) throws(Diagnostic) {
    let output = answer.output
    guard answer.status == 0 else {
      throw Diagnostic(
        "cannot list the volumes and workloads of the cluster",
        reason: FactLines(output)["failed"], remedy: "check the cluster: helix-infra status",
        at: .host(server, address: nil))
    }
    self.server = server
    let persistent = try ObjectRow<PersistentVolume.Column>.all(in: output).map(
      PersistentVolume.init)
    volumes = try NodeVolume.all(persistent, in: output)
    pausable = try ObjectRow<PausableObject.Column>.all(in: output).compactMap(PausableObject.init)
    taintedNodes = try ObjectRow<NodeColumn>.all(in: output)
      .filter { $0.words(.taints).contains(Self.movedTaint) }.map(\.name.name)
    velero = try VeleroObjects(output)
    mounts = try ObjectRow<PodColumn>.all(in: output).filter { pod in
      pod[.deleted].isEmpty && !["", "Job", "PersistentVolumeClaim"].contains(pod[.ownerKinds])
    }.flatMap { pod in
      pod.words(.claims).map {
        (
          ObjectName(namespace: pod.name.namespace, name: $0),
          "\(pod[.ownerKinds]) \(pod[.ownerNames])"
        )
      }
    }
  }
}
