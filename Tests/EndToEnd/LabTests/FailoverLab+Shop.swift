import Foundation
import TestSupport

/// A sample shop application that serves /data/orders from a local volume.
extension FailoverLab {
  private static let shopManifest = """
    apiVersion: v1
    kind: Namespace
    metadata: { name: shop }
    ---
    apiVersion: v1
    kind: Secret
    metadata: { name: restic, namespace: shop }
    stringData:
      REPOSITORIES: s3:http://10.77.0.1:5000/backups/volumes
      RESTIC_PASSWORD: lab
      AWS_ACCESS_KEY_ID: lab
      AWS_SECRET_ACCESS_KEY: lab
    ---
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: { name: uploads, namespace: shop }
    spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: shop, namespace: shop }
    spec:
      selector: { matchLabels: { app: shop } }
      template:
        metadata: { labels: { app: shop } }
        spec:
          hostNetwork: true
          terminationGracePeriodSeconds: 1
          volumes: [{ name: data, persistentVolumeClaim: { claimName: uploads } }]
          containers:
            - name: shop
              image: busybox:1
              command: [httpd, -f, -p, "8080", -h, /data]
              volumeMounts: [{ name: data, mountPath: /data }]
    """

  static func text(of path: String) throws -> String {
    try String(contentsOf: repository.appending(path: path), encoding: .utf8)
  }

  /// The manifest of the local-path provisioner.
  ///
  /// The manifest is empty for the official k3s, which already includes the provisioner.
  static var provisionerManifest: String {
    get throws { Lab.isOfficialK3s ? "" : try text(of: "Tests/Lab/local-path.yaml") }
  }

  func apply(_ manifests: [String], on server: String) throws {
    let all = manifests.joined(separator: "\n---\n")
    try kubectl(server, "apply -f - <<'END_OF_MANIFESTS'\n\(all)\nEND_OF_MANIFESTS")
  }

  /// Deploys the shop and additional manifests at the primary site, and writes the first order.
  func deployShop(_ manifests: [String]) throws {
    try apply([try Self.provisionerManifest, Self.shopManifest] + manifests, on: "master-1")
    try kubectl("master-1", "-n shop rollout status deployment/shop --timeout=600s")
    try addOrder("before", on: "master-1")
  }

  func addOrder(_ text: String, on server: String) throws {
    try kubectl(
      server, "-n shop exec deployment/shop -- sh -c 'echo \(text) >>/data/orders'")
  }

  /// Reads the output of the last health check from the file `answer`, then deletes the file.
  func consumeHealthCheckOutput() throws -> String {
    let file = workingCopy.folder.appending(path: "answer")
    defer { try? FileManager.default.removeItem(at: file) }
    return try String(contentsOf: file, encoding: .utf8)
  }
}
