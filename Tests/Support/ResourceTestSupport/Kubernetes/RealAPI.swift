import Foundation
import HelixCluster
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
import TestSupport
import Testing

/// A test's namespace on a real Kubernetes control plane, with the real kubectl as `k3s kubectl`.
///
/// There are no nodes, so pods stay pending. All tests of a process share one control plane per version.
struct RealAPI {
  static let versions = cases(["1.34.3"], long: ["1.29.4"])

  /// A trait that skips the test if the Kubernetes binaries are missing.
  ///
  /// If `scripts/test` was expected to download the binaries, the test runs anyway and fails.
  static var required: ConditionTrait {
    let names = ControlPlane.components(versions)
    let scope = ProcessInfo.processInfo.environment["HELIX_TESTS"]
    // conda-forge has the server packages only for x86-64.
    let hasPackages = (try? run("uname", ["-m"]))?.output == "x86_64\n"
    return .enabled(
      if: (scope != nil && scope != "quick" && hasPackages)
        || (try? ControlPlane.directories(of: names)) != nil,
      "needs real Kubernetes; run Tests/Lab/components \(names.joined(separator: " "))")
  }

  let namespace = "test-" + UUID().uuidString.prefix(8).lowercased()
  /// The fake server that runs helix-infra's scripts and records their kubectl calls.
  let server: FakeKubectl
  let api: ClusterAPI
  private let controlPlane: ControlPlane
  private let cluster: K3sCaseCluster

  init(_ version: String) throws {
    let programs = try ControlPlane.shared(version)
    controlPlane = programs
    server = try FakeKubectl { root in
      """
      #!/bin/sh
      shift
      printf '%s\\n' "$*" >>\(root)/calls
      exec \(programs.directory)/run kubectl "$@"
      """
    }
    cluster = try K3sCaseCluster("server master-1 server")
    let inventory = cluster.inventory
    api = ClusterAPI(
      cluster: try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: []),
      operation: .apply)
    try kubectl("create namespace \(namespace)")
  }

  /// Runs `kubectl` or `helm` in the test's namespace, as a user would.
  ///
  /// The command string is parsed by a shell.
  func attempt(_ command: String, input: String = "") throws -> ProcessResult {
    try run(
      "sh", ["-c", "\(controlPlane.directory)/run \(command) --namespace \(namespace)"],
      input: input)
  }

  /// Returns the output of a kubectl command that must succeed.
  @discardableResult
  func kubectl(_ arguments: String, input: String = "") throws -> String {
    let result = try attempt("kubectl \(arguments)", input: input)
    try #require(result.status == 0, "kubectl \(arguments): \(result.all)")
    return result.output
  }

  /// Returns the resource for a JSON manifest.
  ///
  /// Namespaced objects are placed in the test's namespace.
  func object(_ json: String) throws -> ClusterObject {
    let body = try #require(try JSONReader.read(json).mapping)
    var manifest = ManifestObject(
      apiVersion: try #require(body["apiVersion"]?.text), kind: try #require(body["kind"]?.text),
      namespace: nil, name: try #require(body["metadata"]?.mapping?["name"]?.text), body: body,
      location: cluster.placeholderLocation)
    if KindScope.of(group: manifest.group, kind: manifest.kind) != .cluster {
      manifest.namespace = namespace
    }
    return ClusterObject(api: api, manifest: manifest, phase: ManifestPhase(objects: [manifest]))
  }

  /// Plans resources.
  ///
  /// The facts about k3s itself come from fixtures; all others come from the API.
  func plan(_ resources: [any Resource]) throws -> Plan {
    let desired = DesiredState(stages: [
      Stage(title: "objects", items: [Stage.Item(resources: resources)])
    ])
    let observation = try observe(desired, in: cluster)
    return try Planner.plan(desired, observation: observation, fingerprints: PlainFingerprints())
  }

  /// Returns the recorded facts of the cluster, and reads the remaining facts from the API.
  func observe(_ desired: DesiredState, in cluster: K3sCaseCluster) throws -> Observation {
    var observation = try cluster.observation { _, _ in nil }
    guard case .answered(let recorded)? = observation.hosts["master-1"] else {
      throw Diagnostic("master-1 has no recorded facts")
    }
    let later = desired.followUpFacts(observation, fingerprints: PlainFingerprints())
    let facts = (desired.requiredFacts["master-1"] ?? []) + (later["master-1"] ?? [])
    let requests = facts.filter { recorded[$0.id] == nil }
    let script = ObservationScript(requests, nonce: randomNonce())
    let text = String(
      decoding: script.text(key: SecretValue("key"), now: 0).reveal(), as: UTF8.self)
    let answers = try script.answers(
      in: server.perform(text, stopping: false).output, key: SecretValue("key"))
    observation.hosts["master-1"] = .answered(recorded.merging(answers) { $1 })
    return observation
  }

  /// Runs the steps of a plan in order.
  ///
  /// Workload rollouts are not awaited, because pods never start on this control plane.
  func apply(_ plan: Plan) throws {
    for instruction in plan.graph.steps.flatMap(\.instructions) {
      switch instruction {
      case .wait(let wait) where wait.condition.hasSuffix("is rolled out"): continue
      case .wait(let wait):
        var result: ProcessResult?
        _ = try pollBlocking {
          result = try server.perform(wait.script, stopping: false)
          // Stop waiting if the object is missing, because no controller would recreate it.
          return result?.status == 0 || result?.errors.contains("(NotFound)") == true
        }
        guard result?.status == 0 else {
          throw Diagnostic("failed to wait until \(wait.condition)", reason: result?.all)
        }
      default: try perform(instruction)
      }
    }
  }

  /// Runs a script, which must succeed.
  func perform(_ instruction: Instruction) throws {
    switch instruction {
    case .run(let script): try perform(script)
    case .feed(let feed):
      let input = try server.host.root.write(feed.input.displayText, to: "input")
      try perform("exec <\(input)\n\(feed.script)")
    default: throw Diagnostic("unexpected instruction: \(instruction)")
    }
  }

  private func perform(_ script: String) throws {
    let result = try server.perform(script)
    guard result.status == 0 else { throw Diagnostic("a step failed", reason: result.all) }
  }
}

/// A local control plane (etcd, kube-apiserver and kube-controller-manager) that runs until its owner process exits.
struct ControlPlane: Sendable {
  /// The directory of the `run` script, which runs kubectl or helm as the cluster's administrator.
  let directory: String

  private static let lock = NSLock()
  // Only accessed under `lock`.
  nonisolated(unsafe) private static var instancesByVersion:
    [String: Result<ControlPlane, any Error>] = [:]

  static func shared(_ version: String) throws -> ControlPlane {
    lock.lock()
    defer { lock.unlock() }
    let result = instancesByVersion[version] ?? Result { try ControlPlane(version) }
    instancesByVersion[version] = result
    return try result.get()
  }

  static func components(_ versions: [String]) -> [String] {
    ["etcd", "helm"] + versions.map { "kubernetes-\($0)" }
  }

  static func directories(of components: [String]) throws -> [String] {
    let program = repository.appending(path: "Tests/Lab/components").path
    let result = try run(program, ["--cached"] + components)
    guard result.status == 0 else { throw Diagnostic(result.errors) }
    return result.output.split(separator: "\n").map(String.init)
  }

  init(_ version: String, owner: Int32 = getpid()) throws {
    let path = try Self.directories(of: Self.components([version])).joined(separator: ":")
    let program = fixtureDirectory(of: "ResourceTestSupport").appending(path: "control-plane").path
    let ports = try [ReservedPort(), ReservedPort()]
    defer { withExtendedLifetime(ports) {} }
    let result = try run(program, [path, "\(owner)"] + ports.map { "\($0.number)" })
    guard result.status == 0 else {
      throw Diagnostic("Kubernetes \(version) did not start", reason: result.all)
    }
    directory = result.output
  }
}
