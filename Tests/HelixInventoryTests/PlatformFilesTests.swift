import Foundation
import HelixModel
import HelixSpec
import HelixYAML
import TestSupport
import Testing

@testable import HelixInventory

/// Tests the manifests in playbooks/platform with the phases from docs/guides/platform.md.
@Suite("the example platform")
struct PlatformFilesTests {
  private static let folder = "playbooks/platform"
  private static let schedulesPath = "playbooks/manifests/velero-schedules.yaml"

  private let phases: [ManifestPhase]
  private let recordedCharts: Mapping

  init() throws {
    let manual = try Self.text("docs/guides/platform.md")
    let cluster = try #require(
      manual.components(separatedBy: "```").first { $0.contains("files: [\(Self.folder)/") })
    var files = [
      "inventory/hosts.yaml": "master: { hosts: { master-1: } }\n",
      "inventory/cluster.yaml": """
      cluster: home
      k3s: { version: v1.29.15+k3s1, servers: master, token: { secret: k3s-token } }
      \(cluster.dropFirst("yaml\n".count))
      """,
    ]
    let names = try FileManager.default.subpathsOfDirectory(
      atPath: repository.appending(path: Self.folder).path)
    for name in names where name.hasSuffix(".yaml") {
      files["\(Self.folder)/\(name)"] = try Self.text("\(Self.folder)/\(name)")
    }
    files[Self.schedulesPath] = try Self.text(Self.schedulesPath)
    let inventory = try InventoryReader.read(
      folder: "inventory", reader: MemoryReader(files: files))
    phases = try #require(inventory.cluster?.manifests).phases
    let fixture = FixtureFolder.root.appending(path: "platform-charts.yaml")
    recordedCharts = try #require(
      try YAMLReader.readOne(
        String(contentsOf: fixture, encoding: .utf8), file: fixture.lastPathComponent)?.mapping)
  }

  private static func text(_ path: String) throws -> String {
    try String(contentsOf: repository.appending(path: path), encoding: .utf8)
  }

  @Test(
    "the manifest phases in the platform guide install eleven Helm charts, starting with Cilium")
  func components() {
    #expect(
      phases.map(\.name) == [
        "network", "base", "core-monitoring", "deep-telemetry", "operational-readiness", "backup",
        "backup-schedules",
      ])
    #expect(phases.first?.objects.map(\.name) == ["cilium"])
    #expect(phases.flatMap(\.objects).count { $0.kind == "HelmChart" } == 11)
    #expect(phases.dropFirst(2).dropLast().allSatisfy { !$0.checks.isEmpty })
  }

  @Test(
    "each Velero backup location has three schedules that include file system backups of volumes")
  func backupSchedules() throws {
    var retention: [String: String] = [:]
    for schedule in try #require(phases.last).objects where schedule.kind == "Schedule" {
      let template = try #require(schedule.body["spec"]?.mapping?["template"]?.mapping)
      #expect(template["defaultVolumesToFsBackup"]?.value == .bool(true))
      #expect(template["includeClusterResources"]?.value == .bool(true))
      #expect(template["resourcePolicy"]?.mapping?["name"]?.text == "volume-policy")
      let location = template["storageLocation"]?.text ?? "default"
      retention["\(location)/\(schedule.name)"] = template["ttl"]?.text
    }
    #expect(
      retention == [
        "default/daily": "168h0m0s", "on-premises/on-premises-daily": "168h0m0s",
        "default/weekly": "720h0m0s", "on-premises/on-premises-weekly": "720h0m0s",
        "default/monthly": "8760h0m0s", "on-premises/on-premises-monthly": "8760h0m0s",
      ])
  }

  @Test("the volume policy skips only emptyDir volumes and Pending claims")
  func volumePolicy() throws {
    let found = phases.last?.objects.first { $0.name == "volume-policy" }
    let data = try #require(found?.body["data"]?.mapping)
    #expect(data.entries.count == 1)
    let text = try #require(data["policy.yaml"]?.text)
    let policy = try #require(try YAMLReader.readOne(text, file: "policy.yaml")?.mapping)
    var skipped: [String: [String]] = [:]
    for rule in try #require(policy["volumePolicies"]?.list) {
      #expect(rule.mapping?["action"]?.mapping?["type"]?.text == "skip")
      for entry in try #require(rule.mapping?["conditions"]?.mapping).entries {
        skipped[entry.key] = entry.value.list?.compactMap(\.text)
      }
    }
    #expect(skipped == ["volumeTypes": ["emptyDir"], "pvcPhase": ["Pending"]])
  }

  @Test("each chart sets only values that its pinned version supports")
  func values() throws {
    for chart in phases.flatMap(\.objects) where chart.kind == "HelmChart" {
      let spec = try #require(chart.body["spec"]?.mapping)
      #expect(try unknownValuePaths(spec, to: "HelmChart") == [], "\(chart.location)")
      let name = try #require(spec["chart"]?.text)
      #expect(
        spec["version"]?.scalarText == recordedCharts[name]?.mapping?["release"]?.scalarText,
        "look up the values of \(name) at this version, and update the fixture")
      guard let text = spec["valuesContent"]?.text else { continue }
      let values = try #require(try YAMLReader.readOne(text, file: name)?.mapping)
      #expect(try unknownValuePaths(values, to: name) == [])
    }
  }

  /// Returns the paths of values that are missing from the chart's fixture or have a different type.
  private func unknownValuePaths(_ values: Mapping, to chart: String) throws -> [String] {
    let known = try #require(recordedCharts[chart]?.mapping?["values"]?.mapping, "\(chart)")
    func unknownValuePaths(_ values: Mapping, below path: String) -> [String] {
      values.entries.flatMap { entry in
        let path = path + entry.key
        if known[path]?.text == entry.value.value.typeName { return [String]() }
        guard let inner = entry.value.mapping else { return [path] }
        return unknownValuePaths(inner, below: path + ".")
      }
    }
    return unknownValuePaths(values, below: "")
  }
}
