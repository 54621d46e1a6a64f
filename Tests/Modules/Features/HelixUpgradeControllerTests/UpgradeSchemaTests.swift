import HelixKubernetes
import Foundation
import HelixK3s
import HelixModel
import HelixSpec
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

/// The Kubernetes schema validators, which may not be installed on this machine.
private enum Schemas {
  static let python = ProcessInfo.processInfo.environment["HELIX_ORACLES"].map {
    "\($0)/bin/python"
  }
  static let folder = fixtureDirectory(of: "HelixUpgradeControllerTests").appending(
    path: "upgrade-schemas")

  static let canValidate: Bool = {
    guard let python else { return false }
    let imports = "import jsonschema, kubernetes_validate, yaml"
    return (try? run(python, ["-c", imports]).status) == 0
  }()

  static let skipReason: Comment =
    "python with kubernetes-validate, jsonschema and PyYAML is not in $HELIX_ORACLES"
}

@Suite("schema validation of generated manifests")
struct UpgradeSchemaTests {
  private static let location = SourceLocation(file: "inventory/cluster.yaml", line: 9, column: 3)

  private static func plans(_ release: ControllerRelease?) throws -> [ManifestObject] {
    let version = try #require(K3sVersion("v1.29.15+k3s1"))
    var drain = UpgradeSpec.Drain(timeout: 90)
    drain.gracePeriod = 30
    drain.force = true
    drain.disableEviction = true
    drain.skipWaitForDeleteTimeout = 60
    drain.podSelector = "app!=storage,tier=web,!static"
    let at = { (text: String) in Located(text, at: location) }
    let window = UpgradeSpec.Window(
      days: [at("saturday")], start: at("22:00"), end: at("04:00"), timeZone: at("Europe/Zurich"))
    var full = UpgradeSpec.PlanSpec(drain: drain, location: location)
    full.concurrency = 2
    full.exclusive = true
    full.window = release?.supportsMaintenanceWindow == true ? window : nil
    full.deadline = 5400
    full.prepareImage = at("registry.example.org/k3s-upgrade")
    let taints = ["CriticalAddonsOnly=true:NoExecute", "dedicated=etcd:NoSchedule"]
    return [K3sNodeRole.server, .agent].flatMap { role in
      [UpgradeSpec.PlanSpec(location: location), full].map { spec in
        UpgradePlanObject(
          role: role, target: .release(version), spec: spec, registry: "registry.example.org",
          release: release, taints: taints.compactMap { NodeTaint(flag: $0) }
        ).object
      }
    }
  }

  private static func objects(_ release: ControllerRelease) throws -> [ManifestObject] {
    let controller = ControllerObjects(
      release: release, registry: nil, location: location)
    return [UpgradePlanCRD.object(at: location)] + controller.all + (try plans(release))
  }

  /// Returns the objects as the JSON that is applied, without helix-infra's option annotations.
  private static func json(_ objects: [ManifestObject]) -> String {
    let bodies = objects.map {
      JSONText.write(.mapping(ManifestOptions.removingOptionAnnotations($0.body)))
    }
    return "[\(bodies.joined(separator: ",\n"))]\n"
  }

  @Test(
    "the objects for each controller version pass schema validation",
    .enabled(if: Schemas.canValidate, Schemas.skipReason))
  func schemas() throws {
    let folder = try ScratchFolder()
    var arguments = [Schemas.folder.appending(path: "check.py").path]
    let known = ControllerRelease.knownReleases
    // The oldest and newest versions cover both forms of the Plan CRD.
    let releases = isLongRun ? known : [known.first, known.last].compactMap(\.self)
    for release in releases {
      try folder.write(Self.json(Self.objects(release)), to: release.tag)
      let definition = release.usesDurationStrings ? "v0.16.3" : "v0.15.3"
      arguments += [
        folder.file(release.tag),
        Schemas.folder.appending(path: "plan-crd-\(definition).yaml").path,
      ]
    }
    let result = try run(try #require(Schemas.python), arguments)
    #expect(result.status == 0, "\(result.all)")
    let count = try releases.map { try Self.objects($0).count }.reduce(0, +)
    #expect(result.output.split(separator: "\n").count { $0.hasPrefix("good ") } == count)
  }

  @Test(
    "kubectl apply --dry-run=client accepts every object",
    .needsKubectl)
  func kubectl() throws {
    let release = try #require(ControllerRelease.knownReleases.last)
    let objects = try Self.objects(release)
    let text = #"{"apiVersion": "v1", "kind": "List", "items": \#(Self.json(objects))}"#
    let file = FileManager.default.temporaryDirectory
      .appending(path: "helix-kubectl-\(UUID().uuidString).yaml")
    defer { try? FileManager.default.removeItem(at: file) }
    try text.write(to: file, atomically: true, encoding: .utf8)
    // Even a client-side dry run needs a server for API discovery.
    let result = try run(
      "python3",
      [
        Schemas.folder.appending(path: "discovery.py").path, "kubectl",
        file.path,
      ])
    #expect(result.status == 0, "\(result.all)")
    #expect(
      result.output.split(separator: "\n").count { $0.hasSuffix("(dry run)") } == objects.count)
  }

  @Test("writes the drain timeout in nanoseconds for controllers that cannot parse a string")
  func drainTimeout() throws {
    let timeout = { (tag: String) throws -> Value? in
      let body = try Self.plans(ControllerRelease(tag))[1].body
      return body["spec"]?.mapping?["drain"]?.mapping?["timeout"]?.value
    }
    #expect(try timeout("v0.13.4") == .integer(90_000_000_000))
    #expect(try timeout("v0.16.2") == .integer(90_000_000_000))
    #expect(try timeout("v0.16.3") == .text("90s"))
    // A custom image is assumed to be recent, and recent versions decode an integer as 32 bits.
    #expect(try timeout("nightly") == .text("90s"))
  }

  @Test("the controller's objects match the golden files", arguments: ["v0.13.4", "v0.16.3"])
  func matchesGoldenFiles(tag: String) throws {
    let release = try #require(ControllerRelease(tag))
    let controller = ControllerObjects(
      release: release, registry: "registry.example.org/", location: Self.location)
    try expectRecorded(
      Self.json(controller.all + Self.plans(release)),
      at: Schemas.folder.appending(path: "objects-\(tag).json"))
  }
}
