import Foundation
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixK3s
@testable import HelixUpgradeController

/// Programs that know Kubernetes' schemas, when they are on this machine.
private enum Schemas {
  static let python = ProcessInfo.processInfo.environment["HELIX_ORACLES"].map {
    "\($0)/bin/python"
  }
  static let folder = featureFixtures.appending(path: "upgrade-schemas")

  static let canValidate: Bool = {
    guard let python else { return false }
    let imports = "import jsonschema, kubernetes_validate, yaml"
    return (try? run(python, ["-c", imports]).status) == 0
  }()

  static let whyNot: Comment =
    "python with kubernetes-validate, jsonschema and PyYAML is not in $HELIX_ORACLES"
}

@Suite("generated manifests and the schemas of Kubernetes")
struct UpgradeSchemaTests {
  private static let place = SourceLocation(file: "inventory/cluster.yaml", line: 9, column: 3)

  private static func plans(_ release: ControllerRelease?) throws -> [ManifestObject] {
    let version = try #require(K3sVersion("v1.29.15+k3s1"))
    var drain = UpgradeSpec.Drain(timeout: 90)
    drain.gracePeriod = 30
    drain.force = true
    drain.disableEviction = true
    drain.skipWaitForDeleteTimeout = 60
    drain.podSelector = "app!=storage,tier=web,!static"
    let at = { (text: String) in Located(text, at: place) }
    let window = UpgradeSpec.Window(
      days: [at("saturday")], start: at("22:00"), end: at("04:00"), timeZone: at("Europe/Zurich"))
    var full = UpgradeSpec.PlanSpec(drain: drain, location: place)
    full.concurrency = 2
    full.exclusive = true
    full.window = release?.hasWindow == true ? window : nil
    full.deadline = 5400
    full.prepare = at("registry.example.org/k3s-upgrade")
    let taints = ["CriticalAddonsOnly=true:NoExecute", "dedicated=etcd:NoSchedule"]
    return [K3sNodeRole.server, .agent].flatMap { role in
      [UpgradeSpec.PlanSpec(location: place), full].map { spec in
        UpgradePlanObject(
          role: role, target: .release(version), spec: spec, registry: "registry.example.org",
          release: release, taints: taints.compactMap { NodeTaint(flag: $0) }
        ).object
      }
    }
  }

  private static func objects(_ release: ControllerRelease) throws -> [ManifestObject] {
    let controller = ControllerObjects(
      release: release, registry: nil, location: place)
    return [UpgradePlanCRD.object(at: place)] + controller.all + (try plans(release))
  }

  /// As they are applied: what steers us is no part of them.
  private static func json(_ objects: [ManifestObject]) -> String {
    let bodies = objects.map { JSONText.write(.mapping(ManifestOptions.stripped($0.body))) }
    return "[\(bodies.joined(separator: ",\n"))]\n"
  }

  @Test(
    "objects of the controller's releases pass their schemas",
    .enabled(if: Schemas.canValidate, Schemas.whyNot))
  func schemas() throws {
    let folder = try ScratchFolder()
    var arguments = [Schemas.folder.appending(path: "check.py").path]
    let known = ControllerRelease.known
    // The oldest and the newest have one form of the Plans' definition each.
    let releases = isLongRun ? known : [known.first, known.last].compactMap(\.self)
    for release in releases {
      try folder.write(Self.json(Self.objects(release)), to: release.tag)
      let definition = release.takesDurationText ? "v0.16.3" : "v0.15.3"
      arguments += [
        folder.file(release.tag),
        Schemas.folder.appending(path: "plan-crd-\(definition).yaml").path,
      ]
    }
    let ran = try run(try #require(Schemas.python), arguments)
    #expect(ran.status == 0, "\(ran.all)")
    let count = try releases.map { try Self.objects($0).count }.reduce(0, +)
    #expect(ran.output.split(separator: "\n").count { $0.hasPrefix("good ") } == count)
  }

  @Test(
    "kubectl apply --dry-run=client takes every object",
    .needsKubectl)
  func kubectl() throws {
    let release = try #require(ControllerRelease.known.last)
    let objects = try Self.objects(release)
    let text = #"{"apiVersion": "v1", "kind": "List", "items": \#(Self.json(objects))}"#
    let file = FileManager.default.temporaryDirectory
      .appending(path: "helix-kubectl-\(UUID().uuidString).yaml")
    defer { try? FileManager.default.removeItem(at: file) }
    try text.write(to: file, atomically: true, encoding: .utf8)
    // Even then kubectl asks a server which kinds there are.
    let ran = try run(
      "python3",
      [
        Schemas.folder.appending(path: "discovery.py").path, "kubectl",
        file.path,
      ])
    #expect(ran.status == 0, "\(ran.all)")
    #expect(ran.output.split(separator: "\n").count { $0.hasSuffix("(dry run)") } == objects.count)
  }

  @Test("a drain's timeout is a number of nanoseconds where a text would stop the controller")
  func drainTimeout() throws {
    let timeout = { (tag: String) throws -> Value? in
      let body = try Self.plans(ControllerRelease(tag))[1].body
      return body["spec"]?.mapping?["drain"]?.mapping?["timeout"]?.value
    }
    #expect(try timeout("v0.13.4") == .integer(90_000_000_000))
    #expect(try timeout("v0.16.2") == .integer(90_000_000_000))
    #expect(try timeout("v0.16.3") == .text("90s"))
    // An image of one's own: a new one reads an integer in 32 bits.
    #expect(try timeout("nightly") == .text("90s"))
  }

  @Test("the controller's objects are the recorded ones", arguments: ["v0.13.4", "v0.16.3"])
  func recorded(tag: String) throws {
    let release = try #require(ControllerRelease(tag))
    let controller = ControllerObjects(
      release: release, registry: "registry.example.org/", location: Self.place)
    try expectRecorded(
      Self.json(controller.all + Self.plans(release)),
      at: Schemas.folder.appending(path: "objects-\(tag).json"))
  }
}
