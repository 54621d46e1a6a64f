@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
import Testing

@Suite("manifests that can lose data")
struct DataSafetyTests {
  private func object(_ type: String, _ json: String = "{}") throws -> ManifestObject {
    var object = try #require(AppliedObjects.object(type))
    object.body = try #require(try JSONReader.read(#"{"spec":\#(json)}"#).mapping)
    return object
  }

  @Test(
    "a chart gets the policy abort, and its config the chart's policy",
    arguments: [
      ("HelmChart kube-system db", "{}", nil, "abort"),
      ("HelmChart kube-system db", #"{"failurePolicy":"reinstall"}"#, nil, "reinstall"),
      ("HelmChartConfig kube-system db", "{}", "{}", "abort"),
      ("HelmChartConfig kube-system db", "{}", #"{"failurePolicy":"retry"}"#, "retry"),
      ("HelmChartConfig kube-system db", "{}", nil, "abort"),
      ("HelmChartConfig kube-system traefik", "{}", nil, nil),
    ] as [(String, String, String?, String?)])
  func defaultPolicy(type: String, spec: String, chart: String?, expected: String?) throws {
    let charts =
      try chart.map { [try object("helm.cattle.io/v1 HelmChart kube-system db", $0)] } ?? []
    let result = HelmFailurePolicy.addingDefault(
      to: try object("helm.cattle.io/v1 \(type)", spec), among: charts)
    #expect(HelmFailurePolicy.policy(of: result.body) == expected)
  }

  @Test(
    "the default policy alone does not change an existing chart, unless the manifest had another one"
  )
  func postponedPolicy() throws {
    let chart = HelmFailurePolicy.addingDefault(
      to: try object("helm.cattle.io/v1 HelmChart a db"), among: [])
    func isPostponed(_ names: [String], owning field: String) throws -> Bool {
      let live =
        #"{"metadata":{"managedFields":[{"manager":"helix-infra","fieldsV1":{"f:spec":{"f:\#(field)":{}}}}]}}"#
      return HelmFailurePolicy.isPostponed(
        names.map { FieldChange($0) }, of: chart,
        live: try #require(try JSONReader.read(live).mapping))
    }
    #expect(try isPostponed(["spec.failurePolicy"], owning: "chart"))
    #expect(try !isPostponed(["spec.failurePolicy", "spec.version"], owning: "chart"))
    #expect(try !isPostponed(["spec.failurePolicy"], owning: "failurePolicy"))
  }

  @Test(
    "scaling down a StatefulSet loses its claims only with whenScaled: Delete",
    arguments: ["Delete", "Retain"])
  func scaleDown(policy: String) throws {
    func set(_ replicas: Int) throws -> ManifestObject {
      try object(
        "apps/v1 StatefulSet shop db",
        #"{"replicas":\#(replicas),"persistentVolumeClaimRetentionPolicy":{"whenScaled":"\#(policy)"},"#
          + #""volumeClaimTemplates":[{"metadata":{"name":"data"}}]}"#)
    }
    let losses = try StatefulSetScaleDown.losses(of: set(1), from: set(3).body, to: set(1).body)
    #expect(
      losses.map(\.subject)
        == (policy == "Delete" ? ["claim shop/data-db-1", "claim shop/data-db-2"] : []))
    #expect(try StatefulSetScaleDown.losses(of: set(3), from: set(1).body, to: set(3).body).isEmpty)
  }

  @Test(
    "without a list of the volumes, only the kinds that can own claims may lose data",
    arguments: [
      ("v1 Namespace - shop", true), ("apps/v1 StatefulSet shop db", true),
      ("postgresql.cnpg.io/v1 Cluster shop db", true), ("v1 ConfigMap shop a", false),
      ("apps/v1 Deployment shop web", false),
    ])
  func unlistedVolumes(type: String, mayLose: Bool) throws {
    #expect(
      PruningLosses(of: try object(type), nil).dataLosses == (mayLose ? [.unlistedVolumes] : []))
  }
}
