import Foundation
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

/// These tests share one suite, because `scripts/test` would start a process and a control plane for each suite.
@Suite("objects on a real API server", .serialized, RealAPI.required)
struct RealObjectsTests {
  static func manifest(_ type: String, _ name: String, _ fields: String, metadata: String = "")
    -> String
  {
    let words = type.split(separator: " ")
    return #"{"apiVersion":"\#(words[0])","kind":"\#(words[1])","#
      + #""metadata":{"name":"\#(name)"\#(metadata)},\#(fields)}"#
  }

  static func workload(_ kind: String, _ name: String, spec: String = "", container: String = "")
    -> String
  {
    manifest(
      "apps/v1 \(kind)", name,
      #""spec":{\#(spec)"selector":{"matchLabels":{"app":"\#(name)"}},"#
        + #""template":{"metadata":{"labels":{"app":"\#(name)"}},"#
        + #""spec":{"containers":[{\#(container)"name":"app","image":"app:1"}]}}}"#)
  }

  /// Applies resources and expects the next plan to be empty.
  ///
  /// Returns the plan that was applied.
  @discardableResult
  func converge(_ resources: [any Resource], on api: RealAPI) throws -> Plan {
    let plan = try api.plan(resources)
    try #require(plan.deferred.isEmpty, "\(plan.deferred.map(\.status))")
    try api.apply(plan)
    try expectEmptyPlan(resources, on: api)
    return plan
  }

  /// Returns the changed fields of each object.
  ///
  /// Rollout waits are omitted, because rollouts never finish in a cluster without nodes.
  static func changedFields(in plan: Plan) -> [[FieldChange]] {
    plan.pendingChanges.map(\.fields).filter { $0.map(\.name) != ["rollout"] }
  }

  func expectEmptyPlan(_ resources: [any Resource], on api: RealAPI) throws {
    let plan = try api.plan(resources)
    #expect(Self.changedFields(in: plan) == [])
    #expect(plan.changes.map(\.status).filter { $0 != .planned } == [])
  }

  @Test("creates an object, and reverts a manual change", arguments: RealAPI.versions)
  func drift(version: String) throws {
    let api = try RealAPI(version)
    let object = try api.object(Self.manifest("v1 ConfigMap", "web", #""data":{"a":"1","b":"1"}"#))
    try api.apply(api.plan([object]))
    try api.kubectl(#"patch configmap web -p '{"data":{"a":"2"}}'"#)
    let plan = try converge([object], on: api)
    #expect(plan.pendingChanges.map(\.fields) == [[FieldChange("data.a", before: "2", after: "1")]])
    #expect(plan.pendingChanges.map(\.reason) == ["object was changed with kubectl-patch"])
  }
}
