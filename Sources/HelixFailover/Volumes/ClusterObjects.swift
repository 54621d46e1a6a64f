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

  private enum NodeColumn: String, ObjectColumn {
    static let table = "node"
    static let kinds = ["Node"]

    case taints = ".spec.taints[*].key"
  }

  /// Whether a server's API is ready.
  static let isServed = Fact<Bool>(
    "failover-api-ready", command: kubectlScript(["get", "--raw", "/readyz"]),
    parse: { (answer) throws(Diagnostic) in answer.status == 0 }, summary: { "\($0)" })

  static func fact(on server: HostName) -> Fact<ClusterObjects> {
    let template =
      ObjectRow<PersistentVolume.Column>.template + ObjectRow<NodeVolume.ClaimColumn>.template
      + ObjectRow<PausableObject.Column>.template + ObjectRow<NodeColumn>.template
      + VeleroObjects.template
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
  }
}
