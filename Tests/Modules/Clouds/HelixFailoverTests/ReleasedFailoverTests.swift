import Foundation
@testable import HelixAWS
import HelixApp
import HelixCluster
@testable import HelixClusterRecord
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixFailover

/// Reads the `failover` directories in Tests/Released.
@Suite("failover files of released versions")
struct ReleasedFailoverTests {
  private let folder: ScratchFolder

  init() throws {
    folder = try ScratchFolder()
    for name in ["inventory", "playbooks"] {
      try FileManager.default.copyItem(
        atPath: repository.appending(path: "Tests/Released/0.1-5d12ef04/example/\(name)").path,
        toPath: folder.file(name))
    }
  }

  private func released(_ path: String) throws -> String {
    try String(
      contentsOf: repository.appending(path: "Tests/Released/0.1-5d12ef04/failover/\(path)"),
      encoding: .utf8)
  }

  private var helix: HelixCommand {
    HelixCommand(in: URL(filePath: folder.path), environment: Moto.environment(home: folder.path))
  }

  /// The target may be active, so an update must not replace or resize anything.
  @Test(
    "the update of a released stack changes only IAM roles",
    arguments: [
      ("ec2", ["DrillDeadlineRole", "MachineRole"]), ("eks", ["DrillDeadlineRole"]),
      ("ecs", ["DrillDeadlineRole"]),
    ])
  func stacks(target: String, expected: [String]) throws {
    try folder.write(released("platforms/aws.yaml"), to: "inventory/aws.yaml")
    func sections(_ template: String) -> Set<String> {
      let lines = template.components(separatedBy: "\n").filter {
        !$0.contains(/^ *(#|DependsOn:)/)
      }
      return Set(
        lines.joined(separator: "\n").components(separatedBy: "\n\n").map {
          $0.trimmingCharacters(in: .whitespacesAndNewlines)
        })
    }
    let changed = try sections(helix.require("failover", "template", target).output)
      .symmetricDifference(sections(released("platforms/stack-\(target).yaml")))
    #expect(Set(changed.map { $0.components(separatedBy: ":")[0] }) == Set(expected), "\(changed)")
  }

  private func template(of name: String) throws -> StackTemplate {
    let inventory = try Project.inventory(folder.file("inventory"), reader: DiskSourceReader())
    let target = try #require(inventory.aws?.targets.first { $0.name.value == name })
    return try FailoverTarget(target.site, in: inventory).template.template
  }

  @Test(
    "resources with public addresses depend on the gateway attachment",
    arguments: [
      ("ec2", ["Servers", "Agents", "ElasticAgents"]), ("eks", ["Nodes", "ElasticNodes"]),
      ("ecs", ["Address1", "Address2", "Balancer"]),
    ])
  func gatewayDependencies(target: String, expected: [String]) throws {
    try folder.write(released("platforms/aws.yaml"), to: "inventory/aws.yaml")
    let dependents: [String] = try template(of: target).resources
      .filter { $0.attributes.contains("DependsOn: GatewayAttachment") }.map(\.name)
    #expect(Set(dependents) == Set(expected + ["RouteToInternet"]))
  }

  @Test("a released IAM policy lacks only optional actions", .needsMoto)
  func policy() throws {
    let paths: [String] = [
      "Tests/Support/Doubles/AWS/check-policy",
      "Tests/Released/0.1-5d12ef04/failover/platforms/policy.json", "Sources",
    ].map { repository.appending(path: $0).path }
    let checked = try run(paths[0], [paths[1], paths[2]])
    // A denied snapshot is a warning, the deletions are only printed, and a denied quota query is ignored.
    // Only a drill needs schedules.
    let optional: [String] = [
      "ec2:CreateSnapshot", "ec2:DeleteSnapshot", "ec2:DeleteVolume",
      "scheduler:CreateSchedule", "scheduler:DeleteSchedule", "scheduler:UpdateSchedule",
      "servicequotas:GetServiceQuota",
    ]
    #expect(checked.output == optional.map { "missing action \($0)\n" }.joined(), "\(checked.all)")
  }

  @Test("a released hosts file keeps an inherited interface, whose removal would restart k3s")
  func hostsFile() throws {
    try folder.write(released("active/aws.yaml"), to: "inventory/aws.yaml")
    let declared = folder.text(of: "inventory/cluster.yaml")
    try folder.write(
      declared.replacing("tls-san:", with: "flannel-iface: ens5\n    tls-san:"),
      to: "inventory/cluster.yaml")
    let path = try folder.write(
      released("active/hosts-pilot-light.yaml"), to: "inventory/hosts-pilot-light.yaml")
    let inventory = try Project.inventory(path, reader: DiskSourceReader())
    let spec = try #require(inventory.cluster)
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    #expect(cluster.endpoint == "ec2-10-77-0-23.eu-central-1.compute.amazonaws.com")
    #expect(cluster.serverSettings.words(of: "flannel-iface") == ["ens5"])
    #expect(cluster.serverSettings.words(of: "etcd-s3-folder") == ["helix-pilot-light"])
  }

  @Test("resumes a released failover, and fails back from a completed one")
  func records() throws {
    func record(_ name: String) throws -> ClusterRecord {
      try JSONDecoder().decode(ClusterRecord.self, from: Data(released("active/\(name).json").utf8))
    }
    let moving = try record("record-moving")
    let snapshot = try #require(moving.snapshot)
    #expect(moving.resumeCommand?.line == "helix-infra failover apply pilot-light")
    #expect(
      moving.origin(for: "pilot-light", .down, newest: nil, fallbackHasData: false)
        == .snapshot(snapshot))

    let active = try record("record")
    #expect(active.place == "pilot-light" && active.resumeCommand == nil)
    #expect(active.mayHaveServed("pilot-light"))
    #expect(
      active.origin(for: .home, .running, newest: nil, fallbackHasData: true) == .lastSnapshot)
  }
}
