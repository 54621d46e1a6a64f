import Foundation
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

/// A project whose target `pilot` is ready, and whose primary site is a real control plane without kubelets.
///
/// helix-infra runs in a private mount namespace, in which this machine looks like the k3s server `master-1`. The
/// control plane is not shared, because the checks read every namespace. A test needs the traits `.needsMoto`,
/// `.needsRootOrUserNamespace`, `RealAPI.required` and `.long`, and should use one project for several obstacles.
final class StatusProject {
  static let veleroRestore = "restore: { velero: { schedule: daily } }"

  let project: FailoverProject
  private let controlPlane: ControlPlane
  /// The process whose exit stops the control plane.
  private let owner: RunningProcess

  /// Starts the cluster with the node `master-1` and Velero's Schedule `daily` and location `default`.
  init() throws {
    project = try FailoverProject()
    owner = try RunningProcess("/usr/bin/tail", ["--pid=\(getpid())", "-f", "/dev/null"])
    controlPlane = try ControlPlane(RealAPI.versions[0], owner: owner.pid)
    try project.folder.write(
      "all: { hosts: { localhost: { ansible_connection: local, k3s_config: { node-name: master-1 } } } }",
      to: "inventory/hosts.yaml")
    try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/failover.yaml")
    try project.folder.write(
      "ansible_ssh_private_key_file: \(project.folder.file("id"))\n",
      to: "inventory/group_vars/all.yaml")
    try shell("\(shellQuoted(Self.server)) prepare \(shellQuoted(controlPlane.directory))")
    try createObjects()
    try project.uploadSnapshot("home", hoursAgo: 0)
    try setTarget(Self.veleroRestore)
    try updateStack()
  }

  deinit {
    owner.signal(SIGTERM)
    _ = owner.finish()
  }

  private static var server: String {
    repository.appending(path: "Tests/Support/Doubles/local-server").path
  }

  private func createObjects() throws {
    let definitions = shellQuoted(VolumeCluster.veleroDefinitions)
    try shell("kubectl apply --server-side -f \(definitions)")
    try shell("kubectl wait --for=condition=Established --timeout=600s -f \(definitions)")
    try apply(
      """
      { apiVersion: v1, kind: Node, metadata: { name: master-1, labels: {
        kubernetes.io/hostname: master-1, kubernetes.io/os: linux, kubernetes.io/arch: amd64 } } }
      """,
      "{ apiVersion: v1, kind: Namespace, metadata: { name: velero } }",
      """
      { apiVersion: velero.io/v1, kind: Schedule, metadata: { name: daily, namespace: velero },
        spec: { schedule: "@daily", template: { defaultVolumesToFsBackup: true } } }
      """,
      """
      { apiVersion: velero.io/v1, kind: BackupStorageLocation, metadata: { name: default, namespace: velero },
        spec: { provider: aws, default: true, objectStorage: { bucket: volumes } } }
      """)
  }

  /// Replaces the settings of `pilot`; each argument is one `key: value` line.
  ///
  /// Call `updateStack()` afterwards if a setting changes the CloudFormation template.
  func setTarget(_ settings: String...) throws {
    try project.folder.write(
      """
      version: 2
      region: eu-central-1
      authorized-keys: ["\(project.folder.text(of: "id.pub").dropLast())"]
      allow: [203.0.113.0/24]
      targets:
        pilot:
          platform: ec2
          snapshot-bucket: backups
          \(settings.joined(separator: "\n    "))
      """, to: "inventory/aws.yaml")
  }

  func updateStack() throws {
    try project.writePolicy()
    let result = try helix("apply", "--auto-approve", "playbooks/failover.yaml")
    try #require(result.status == 0, "\(result.all)")
  }

  /// Replaces text in a file of the project, such as `inventory/cluster.yaml`.
  func edit(_ file: String, _ old: String, _ new: String) throws {
    let text = project.folder.text(of: file)
    try #require(text.contains(old), "\(text)")
    try project.folder.write(text.replacing(old, with: new), to: file)
  }

  /// Runs a script that must succeed, such as a printed fix, with a kubectl for the cluster.
  @discardableResult
  func shell(_ script: String, input: String = "") throws -> String {
    let result = try run(
      "\(controlPlane.directory)/run", ["sh", "-ec", script],
      in: URL(filePath: project.folder.path), input: input, environment: project.environment)
    try #require(result.status == 0, "\(script)\n\(result.all)")
    return result.output
  }

  /// Creates or updates objects, after replacing the word `NS` with the namespace `default`.
  func apply(_ documents: String...) throws {
    // Start with a YAML comment, because kubectl parses input as JSON if it starts with a brace.
    let text = "# YAML\n" + documents.joined(separator: "\n---\n")
    try shell(#"sed 's/\bNS\b/default/g' | kubectl apply -f -"#, input: text)
  }

  /// Creates a bound, node-local claim in the namespace `default`, with its files in the backup `daily-1`.
  func addBackedUpClaim(_ claim: String, gibibytes: Int = 1) throws {
    try apply(
      VolumeCluster.volume(claim).replacing("worker-1", with: "master-1"),
      """
      { apiVersion: velero.io/v1, kind: Backup, spec: { storageLocation: default },
        metadata: { name: daily-1, namespace: velero, labels: { velero.io/schedule-name: daily } },
        status: { phase: Completed, startTimestamp: "\(Date().formatted(.iso8601))" } }
      """)
    let uid = try shell(
      "kubectl -n velero get backups.velero.io daily-1 -o jsonpath={.metadata.uid}")
    try apply(
      """
      { apiVersion: velero.io/v1, kind: PodVolumeBackup,
        metadata: { name: daily-1-\(claim), namespace: velero, annotations: { velero.io/pvc-name: \(claim) },
          ownerReferences: [{ apiVersion: velero.io/v1, kind: Backup, name: daily-1, uid: "\(uid)" }] },
        spec: { backupStorageLocation: default, node: master-1, repoIdentifier: "", volume: data,
          pod: { namespace: default, name: \(claim)-0 } },
        status: { phase: Completed, snapshotID: x, progress: { totalBytes: \(gibibytes << 30) } } }
      """)
  }

  var helix: HelixCommand {
    get throws {
      let prefix: [String] = try #require(rootPrefix)
      return project.helixCommand(
        prefix + ["/usr/bin/unshare", "--mount", Self.server, "run", helixInfra])
    }
  }

  /// Expects `failover status` to report an obstacle whose summary contains `text`, and returns the printed fix.
  ///
  /// An error must make the target "not ready", and a warning must not.
  @discardableResult
  func expectObstacle(_ text: String, _ severity: Diagnostic.Severity) throws -> String {
    let result = try helix("failover", "status", "pilot")
    let isError = severity == .error
    #expect(result.status == (isError ? 1 : 0), "\(result.all)")
    #expect(result.output.contains(isError ? "pilot: not ready" : "pilot: ready"), "\(result.all)")
    let label = isError ? "error: " : "warning: "
    let lines = result.errors.components(separatedBy: "\n")
      .drop { !($0.contains(label) && $0.contains(text)) }
    let fix = lines.first { $0.hasPrefix("fix: ") }
    return String(try #require(fix, "\(label)\(text)\n\(result.all)").dropFirst(5))
  }

  /// Expects `failover status` to read the cluster, say "ready", and report none of the obstacles.
  func expectReady(without obstacles: String...) throws {
    let result = try helix("failover", "status", "pilot")
    #expect(result.status == 0 && result.output.contains("pilot: ready"), "\(result.all)")
    #expect(result.output.contains("bound claim"), "\(result.all)")
    for text in obstacles { #expect(!result.errors.contains(text), "\(result.all)") }
  }
}
