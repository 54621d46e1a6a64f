import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the mode of config.yaml")
struct ConfigAccessTests {
  private func plannedConfigWrite(_ scenario: K3sScenario) throws -> FileWrite? {
    try scenario.plannedWrite(to: K3sPaths.config, on: "master-1")
  }

  private func setMode(_ mode: String, in scenario: inout K3sScenario) {
    scenario.answers["master-1/k3s-config"]?.replace(/mode \d+ \w+/, with: "mode \(mode) root")
  }

  @Test(
    "derives the mode of config.yaml from write-kubeconfig-mode without a restart",
    arguments: [("644", "0644"), ("666", "0644"), ("640", "0640"), ("600", nil)])
  func followsKubeconfigMode(kubeconfig: String, mode: String?) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "server-config write-kubeconfig-mode \(kubeconfig)")
    try scenario.setConfig(of: "master-1", adding: "write-kubeconfig-mode: \(kubeconfig)")
    #expect(try plannedConfigWrite(scenario)?.mode == mode && scenario.plan().restartedHosts == [])
    setMode(String((mode ?? "0600").dropFirst()), in: &scenario)
    #expect(try scenario.plan().changedAddresses == [])
  }

  @Test("config.yaml gets the group in write-kubeconfig-group")
  func group() throws {
    let plan = try K3sScenario(
      "server master-1 fresh", "server-config write-kubeconfig-mode 0640",
      "server-config write-kubeconfig-group ops"
    ).plan()
    #expect(
      plan.graph.steps.flatMap(\.instructions).contains {
        $0.script?.hasPrefix("chgrp -- ops \(K3sPaths.config) ") == true
      })
  }

  @Test(
    "a config.yaml that contains a credential stays readable only by root, with a warning",
    arguments: [
      "etcd-s3-secret-key {key}", "kubelet-arg {argument}", "etcd-s3-proxy http://u:hunter2@p",
      "etcd-s3-proxy u:hunter2@p", "etcd-arg [a-password=hunter2]",
    ])
  func staysPrivateWithCredential(setting: String) throws {
    let scenario = try K3sScenario(
      "server master-1 fresh", "server-config write-kubeconfig-mode 0644",
      "server-config \(setting)")
    #expect(try plannedConfigWrite(scenario)?.mode == "0600")
    let plan = try scenario.plan()
    #expect(plan.warnings.contains { $0.summary.hasPrefix("only root can read") })
    #expect(!"\(plan.changes.flatMap(\.fields))".contains("hunter2"))
  }

  @Test(
    "an adopted node keeps its config mode during and after migration",
    arguments: [("644", "600"), ("600", "644")])
  func adoptedNodeKeepsMode(mode: String, kubeconfig: String) throws {
    var scenario = try K3sScenario(
      "server master-1 server", "config debug true",
      "server-config write-kubeconfig-mode \(kubeconfig)")
    try scenario.adopt(
      "master-1",
      K3sInstallation(command: "server", files: [K3sInstallation.config: "token: k3s-token\n"]))
    setMode(mode, in: &scenario)
    #expect(try plannedConfigWrite(scenario)?.mode == "0\(mode)")
    try scenario.setConfigFile(
      of: "master-1", to: #require(try scenario.writtenContent(K3sPaths.config, on: "master-1")))
    setMode(mode, in: &scenario)
    #expect(try !scenario.plan().changedAddresses.contains("master-1/k3s-config"))
  }
}
