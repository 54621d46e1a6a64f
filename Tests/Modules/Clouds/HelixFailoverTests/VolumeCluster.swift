import Foundation
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

/// A test namespace on a real control plane, with volumes, workloads and Velero's custom resources.
///
/// The cluster has no nodes and no Velero server.
struct VolumeCluster {
  let api: RealAPI
  var namespace: String { api.namespace }

  /// The path of Velero's CustomResourceDefinitions.
  static var veleroDefinitions: String {
    PublicData.velero.isPresent
      ? PublicData.velero.directory.path
      : repository.appending(path: "Tests/Support/Doubles/Velero/velero-fields.yaml").path
  }

  init() throws {
    api = try RealAPI(RealAPI.versions[0])
    let definitions = Self.veleroDefinitions
    try api.kubectl("apply --server-side -f \(shellQuoted(definitions))")
    try api.kubectl(
      "wait --for=condition=Established --timeout=600s -f \(shellQuoted(definitions))")
  }

  /// Creates the objects, after replacing `NS` with the namespace.
  func create(_ documents: String...) throws {
    // Start with a YAML comment, because kubectl parses input as JSON if it starts with a brace.
    let text = "# YAML\n" + documents.joined(separator: "\n---\n")
    try api.kubectl("create -f -", input: text.replacing("NS", with: namespace))
  }

  func get(_ objects: String, _ path: String) throws -> String {
    try api.kubectl("get \(objects) -o \(shellQuoted("jsonpath=\(path)"))")
  }

  /// Lists the objects in this test's namespace.
  func objects() throws -> ClusterObjects {
    let fact = ClusterObjects.fact(through: KubernetesAPI(server: "master-1"))
    let listed = try api.server.perform(fact.request.command, stopping: false)
    let own = listed.output.split(separator: "\n").filter {
      $0.contains(namespace) || $0.hasPrefix("failed") || $0.contains(WebhookPause.marker)
    }
    return try fact.parse(
      FactAnswer(status: Int(listed.status), output: own.joined(separator: "\n")))
  }

  /// Runs a phase without waiting, and returns its unmet wait conditions.
  @discardableResult
  func run(_ change: PhaseChange?) throws -> [String] {
    var open: [String] = []
    for instruction in try #require(change).instructions {
      switch instruction {
      case .wait(let wait):
        if try api.server.perform(wait.script, stopping: false).status != 0 {
          open.append(wait.condition)
        }
      case .write: continue
      default: try api.perform(instruction)
      }
    }
    return open
  }

  static func target(_ restore: AWSSpec.Restore?) -> AWSSpec.Target {
    let location = SourceLocation(file: "aws.yaml", line: 1, column: 1)
    var target = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located("eu-central-1", at: location),
      instanceType: Located("t3.large", at: location), servers: 1, agents: 0)
    target.restore = restore
    return target
  }

  /// The source and node affinity of a test volume, modelled on local-path-provisioner and a network driver.
  enum Source: String {
    case local = "local: { path: /storage/CLAIM }, nodeAffinity: NODE"
    case hostPath = "hostPath: { path: /storage/CLAIM }, nodeAffinity: NODE"
    case network = "csi: { driver: ebs.csi.aws.com, volumeHandle: vol-1 }, nodeAffinity: ZONE"
  }

  /// Returns a bound claim and its volume.
  static func volume(_ claim: String, _ source: Source = .local, isManual: Bool = false) -> String {
    func affinity(_ key: String) -> String {
      "{ required: { nodeSelectorTerms: [{ matchExpressions: [{ key: \(key), operator: In, values: [worker-1] }] }] } }"
    }
    let fields = source.rawValue.replacing("CLAIM", with: claim)
      .replacing("NODE", with: affinity("kubernetes.io/hostname"))
      .replacing("ZONE", with: affinity("topology.kubernetes.io/zone"))
    return """
      { apiVersion: v1, kind: PersistentVolume,
        metadata: { name: NS-\(claim), annotations: { \(isManual ? "" : "pv.kubernetes.io/provisioned-by: x") } },
        spec: { capacity: { storage: 1Gi }, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete,
          claimRef: { namespace: NS, name: \(claim) }, \(fields) } }
      ---
      { apiVersion: v1, kind: PersistentVolumeClaim,
        metadata: { name: \(claim), labels: { app: shop }, annotations: { note: "it's \\"a\\"\\tb\\n$(c)",
          pv.kubernetes.io/bind-completed: "yes", volume.kubernetes.io/selected-node: worker-1 } },
        spec: { accessModes: [ReadWriteOnce], storageClassName: local-path, volumeName: NS-\(claim),
          resources: { requests: { storage: 1Gi } } } }
      """
  }
}
