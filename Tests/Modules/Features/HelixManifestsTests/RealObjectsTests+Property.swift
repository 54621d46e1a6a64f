import Foundation
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

extension RealObjectsTests {
  @Test(
    "apply changes exactly what the plan showed, whichever tool created an object",
    arguments: RealAPI.versions, 1...tries(6))
  func applyMatchesPlan(version: String, seed: Int) throws {
    let api = try RealAPI(version)
    var random = RandomManifests(seed: seed)
    var slots: [RandomManifests.Slot] = []
    // Track the objects co-owned by another program, because only they may be deferred.
    var coOwned: [String] = []
    for tool in ["apply", "apply --server-side", "create", "helm"] {
      let isProgram = ["apply --server-side", "helm"].contains(tool)
      let others =
        isLongRun ? ["ConfigMap", "Service"] : [random.randomChoice(of: ["ConfigMap", "Service"])]
      let created = (others + [random.workloadKind()]).enumerated().map {
        RandomManifests.Slot(
          kind: $1, name: "o\(slots.count + $0)",
          isForced: isProgram && random.randomChance(4, of: 5))
      }
      try create(created.map { random.manifest($0) }, with: tool, on: api)
      slots += created
      if isProgram { coOwned += created.map(\.name) }
    }
    try check(slots.map { try api.object(random.helixManifest($0)) }, coOwned: coOwned, on: api)

    let drifts = ["apply", "replace", "label --overwrite tier=manual", "annotate note=manual"]
    let drifted = slots.map { (slot: $0, command: random.randomChoice(of: drifts)) }
    for command in drifts {
      let manifests = drifted.filter { $0.command == command }.map { random.manifest($0.slot) }
      // The API rejects some random changes; those objects simply do not drift.
      _ = try api.attempt("kubectl \(command) -f -", input: manifests.joined())
    }
    try check(slots.map { try api.object(random.helixManifest($0)) }, coOwned: coOwned, on: api)
  }

  private func create(_ manifests: [String], with tool: String, on api: RealAPI) throws {
    guard tool == "helm" else {
      try api.kubectl("\(tool) -f -", input: manifests.joined())
      return
    }
    let chart = try ScratchFolder()
    try chart.write("apiVersion: v2\nname: test\nversion: 1.0.0\n", to: "Chart.yaml")
    try chart.write(manifests.joined(separator: "\n---\n"), to: "templates/objects.yaml")
    let result = try api.attempt("helm install test \(chart.path)")
    try #require(result.status == 0, "\(result.all)")
  }

  private func check(_ objects: [ClusterObject], coOwned: [String], on api: RealAPI) throws {
    let read = {
      let list = try api.kubectl(
        "get -o json -f -", input: objects.map(\.manifest.identityJSON).joined())
      return try #require(try JSONReader.read(list).mapping?["items"]?.list).map(
        FlattenedObject.init)
    }
    let before = try read()
    let plan = try api.plan(objects)
    try api.apply(plan)
    let after = try read()
    for (index, object) in objects.enumerated() {
      let change = try #require(plan.changes.first { $0.address == object.address })
      if case .deferred(let why) = change.status {
        let isConflict =
          why.summary.contains(" has field conflicts with ") && !object.options.forcesConflicts
        // Also accept an invalid probe. The other manager owns the probe's default fields, so removing the probe from
        // the manifest leaves a probe without a port.
        let isIncomplete = why.reason?.contains("httpGet.port: Invalid value: 0") == true
        #expect(
          coOwned.contains(object.manifest.name) && (isConflict || isIncomplete),
          "\(why) \(object.json)")
      }
      let actual = before[index].changes(to: after[index])
      let shown = change.fields.filter {
        !["managed by", "rollout"].contains($0.name) && ($0.before ?? $0.after) != "{}"
      }
      #expect(shown.map(\.name).sorted() == actual.keys.sorted(), "\(object.title)")
      for field in shown where !field.name.contains(LiveSecret.lastAppliedAnnotation) {
        #expect(field.before == actual[field.name]?.before, "\(object.title) \(field.name)")
        guard field.after != "(known after apply)" else { continue }
        #expect(field.after == actual[field.name]?.after, "\(object.title) \(field.name)")
      }
    }
    let second = try api.plan(objects)
    #expect(Self.changedFields(in: second) == [])
    #expect(second.deferred.map(\.address) == plan.deferred.map(\.address))
  }
}

/// An object's leaf values by path, for a diff that is independent of the code under test.
private struct FlattenedObject {
  /// The fields that the API server and its controllers maintain.
  private static let ignoredPaths = [
    "status", "metadata.generation", "metadata.resourceVersion",
    "metadata.annotations[deployment.kubernetes.io/revision]",
    "metadata.annotations[deprecated.daemonset.template.generation]",
  ]
  private var values: [String: String] = [:]
  private var elementNamesByPath: [String: [String]] = [:]

  init(_ object: YAMLNode) { add(object, at: "") }

  private mutating func add(_ node: YAMLNode, at path: String) {
    guard !Self.ignoredPaths.contains(path) else { return }
    if let mapping = node.mapping {
      for entry in mapping.entries {
        let key = entry.key.contains(".") ? "[\(entry.key)]" : (path.isEmpty ? "" : ".") + entry.key
        add(entry.value, at: path + key)
      }
    } else if let list = node.list, list.contains(where: { $0.mapping != nil }) {
      let names = list.enumerated().map { $1.mapping?["name"]?.text ?? "\($0)" }
      elementNamesByPath[path] = names
      for (name, element) in zip(names, list) { add(element, at: "\(path)[\(name)]") }
    } else if let list = node.list {
      values[path] = "[\(list.compactMap(\.text).joined(separator: ", "))]"
    } else {
      values[path] = node.text ?? JSONText.write(node)
    }
  }

  func changes(to new: FlattenedObject) -> [String: (before: String?, after: String?)] {
    var changes: [String: (before: String?, after: String?)] = [:]
    for path in Set(values.keys).union(new.values.keys) where values[path] != new.values[path] {
      changes[path] = (values[path], new.values[path])
    }
    for (path, names) in elementNamesByPath {
      let after = (new.elementNamesByPath[path] ?? []).filter(names.contains)
      let before = names.filter(after.contains)
      guard before != after else { continue }
      changes["order of \(path)"] = (before.joined(separator: ", "), after.joined(separator: ", "))
    }
    return changes
  }
}

/// Generates manifests in which each optional field is missing or has one of a few values.
private struct RandomManifests {
  /// The identity of one object, shared by all manifests generated for it.
  struct Slot {
    let kind: String
    let name: String
    let isForced: Bool
  }

  private var random: SeededGenerator

  init(seed: Int) { random = SeededGenerator(seed: UInt64(seed)) }

  mutating func randomChance(_ count: Int, of total: Int) -> Bool {
    Int.random(in: 0..<total, using: &random) < count
  }

  mutating func randomChoice(of choices: [String]) -> String {
    choices[Int.random(in: choices.indices, using: &random)]
  }

  mutating func workloadKind() -> String {
    randomChoice(of: ["Deployment", "Deployment", "StatefulSet", "DaemonSet"])
  }

  /// Returns a random manifest for helix-infra to apply.
  ///
  /// If `slot.isForced` is true, the manifest has the force-conflicts annotation.
  mutating func helixManifest(_ slot: Slot) -> String {
    manifest(slot, annotations: slot.isForced ? [#""helix.infra/force-conflicts":"true""#] : [])
  }

  mutating func manifest(_ slot: Slot, annotations: [String] = []) -> String {
    let labels = randomFragments([#""tier":"t%""#, #""example.org/team":"t%""#])
    let annotationFields = randomFragments([#""note":"n%""#], and: annotations)
    let metadata = #","labels":{\#(labels)},"annotations":{\#(annotationFields)}"#
    let (version, fields) =
      switch slot.kind {
      case "ConfigMap": ("v1", #""data":{\#(randomData())}"#)
      case "Service": ("v1", #""spec":{\#(randomService())}"#)
      default: ("apps/v1", #""spec":{\#(randomWorkload(slot))}"#)
      }
    return RealObjectsTests.manifest(
      "\(version) \(slot.kind)", slot.name, fields, metadata: metadata)
  }

  private mutating func randomData() -> String {
    randomFragments([#""a":"%""#, #""b":"%""#, #""c.conf":"%""#])
  }

  private mutating func randomService() -> String {
    let ports = randomFragments(
      [#"{"name":"admin","port":81,"targetPort":900%}"#], and: [#"{"name":"http","port":80}"#])
    let type = randomChoice(of: ["ClusterIP", "NodePort", "LoadBalancer"])
    return randomFragments(
      [#""type":"\#(type)""#, #""selector":{"app":"a%"}"#, #""publishNotReadyAddresses":true"#],
      and: [#""ports":[\#(ports)]"#])
  }

  private mutating func randomWorkload(_ slot: Slot) -> String {
    let variables = randomFragments([
      #"{"name":"DB","value":"v%"}"#, #"{"name":"LOG","value":"v%"}"#,
    ])
    let container = randomFragments(
      [
        #""env":[\#(variables)]"#, #""args":["-v","l%"]"#,
        #""resources":{"limits":{"cpu":"%000m"}}"#,
        #""readinessProbe":{"httpGet":{"port":808%}}"#,
      ], and: [#""name":"app","image":"app:\#(randomChoice(of: ["1", "2"]))""#])
    let containers = randomFragments(
      [#"{"name":"sidecar","image":"sidecar:%"}"#], and: ["{\(container)}"])
    let pod = randomFragments(
      [#""nodeSelector":{"disk":"d%"}"#, #""tolerations":[{"key":"k%","operator":"Exists"}]"#],
      and: [#""containers":[\#(containers)]"#])
    let (key, other) =
      slot.kind == "Deployment" ? ("strategy", "Recreate") : ("updateStrategy", "OnDelete")
    let strategy = #""\#(key)":{"type":"\#(randomChoice(of: ["RollingUpdate", other]))"}"#
    let labels = #"{"app":"\#(slot.name)"}"#
    return randomFragments(
      [strategy, #""minReadySeconds":%"#] + (slot.kind == "DaemonSet" ? [] : [#""replicas":%"#]),
      and: [
        #""selector":{"matchLabels":\#(labels)}"#,
        #""template":{"metadata":{"labels":\#(labels)},"spec":{\#(pod)}}"#,
      ])
  }

  /// Joins the required JSON fragments with a random subset of the optional fragments.
  ///
  /// Each `%` in an optional fragment is replaced with 1 or 2.
  private mutating func randomFragments(_ optional: [String], and required: [String] = []) -> String
  {
    var chosen = required
    for fragment in optional where randomChance(3, of: 5) {
      chosen.append(fragment.replacingOccurrences(of: "%", with: randomChoice(of: ["1", "2"])))
    }
    return chosen.joined(separator: ",")
  }
}
