import Foundation
import HelixModel
import HelixPlan
import HelixSpec
import Testing

/// A fixture directory with a declared cluster, the facts of its hosts and the expected plan.
struct K3sCase: CustomTestStringConvertible, Sendable {
  let name: String
  let folder: URL
  var cluster: K3sCaseCluster

  init(folder: URL) throws {
    self.folder = folder
    name = folder.lastPathComponent
    cluster = try K3sCaseCluster(
      String(contentsOf: folder.appending(path: "cluster.txt"), encoding: .utf8))
    let manifests = folder.appending(path: "manifests.json")
    if let text = try? String(contentsOf: manifests, encoding: .utf8) {
      cluster.objects = try Self.objects(text, at: cluster.placeholderLocation)
    }
  }

  private static func objects(
    _ text: String, at location: HelixModel.SourceLocation
  ) throws -> [ManifestObject] {
    try (JSONReader.read(text).list ?? []).compactMap(\.mapping).map { body in
      let metadata = try #require(body["metadata"]?.mapping)
      return ManifestObject(
        apiVersion: try #require(body["apiVersion"]?.text), kind: try #require(body["kind"]?.text),
        namespace: metadata["namespace"]?.text, name: try #require(metadata["name"]?.text),
        body: body, location: location)
    }
  }

  var testDescription: String { name }

  /// The scenarios of all modules.
  static let all = directories.compactMap { try? K3sCase(folder: $0) }

  /// The directories in `Fixtures/scenarios` of all test targets, sorted by name.
  static let directories = fixtureDirectories.flatMap {
    directoryEntries(of: $0.appending(path: "scenarios"))
  }
  .sorted { $0.lastPathComponent < $1.lastPathComponent }

  /// Returns the scenarios of one test target.
  static func all(in target: String) -> [K3sCase] {
    all.filter { $0.folder.path.hasPrefix(fixtureDirectory(of: target).path) }
  }

  static func named(_ name: String) throws -> K3sCase {
    try #require(all.first { $0.name == name }, "no scenario is named \(name)")
  }

  func plan() throws -> Plan { try planCluster(cluster, observation()) }

  /// Compares the scenario's plan with its golden files.
  func expectRecordedPlan() throws {
    let plan = try plan()
    let text = goldenText(of: plan, subjects: cluster.subjects)
    try expectGoldenFiles(of: plan, text: text, in: folder)
  }

  /// Returns the facts of all hosts; `facts/HOST/FACT.txt` overrides a host's profile.
  func observation() throws -> Observation {
    try cluster.observation { host, fact in
      let file = folder.appending(path: "facts/\(host)/\(fact).txt")
      return try? String(contentsOf: file, encoding: .utf8)
    }
  }
}

/// Plans a declared cluster against an observation, with placeholder checksums for artifacts.
func planCluster(_ cluster: K3sCaseCluster, _ observation: Observation, isUnattended: Bool = false)
  throws -> Plan
{
  let desired = try cluster.desired(hosts: cluster.limit ?? cluster.hosts.map(\.name))
  var observation = observation
  for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
    observation.checksums[artifact] = "sha256-of-\(artifact.release)"
  }
  return try Planner.plan(
    desired, observation: observation, fingerprints: PlainFingerprints(),
    approval: isUnattended ? .unattended : .reviewed
  )
}
