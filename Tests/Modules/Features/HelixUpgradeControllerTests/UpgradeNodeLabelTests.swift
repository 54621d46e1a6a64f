import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the node labelling scripts against a k3s stub that records its calls.
@Suite("node labels during an upgrade")
struct UpgradeNodeLabelTests {
  private static let location = SourceLocation(file: "inventory/cluster.yaml", line: 9, column: 3)
  /// The hash that the controller computes from v1.29.15-k3s1 and the service account.
  private static let hash = "59d1797a56ad1e8f6fdd848c413812b6040ff19b489588930a0e545a"

  private func plan(
    _ role: K3sNodeRole, _ target: UpgradePlanObject.Target? = nil
  ) -> UpgradePlanObject {
    let release = K3sVersion(major: 1, minor: 29, patch: 15, build: 1)
    return UpgradePlanObject(
      role: role, target: target ?? .release(release), spec: .init(location: Self.location),
      registry: nil, release: nil, taints: [])
  }

  /// Runs a script and returns its `kubectl label` and `kubectl annotate` calls.
  ///
  /// Each row describes a node as `name|version|label|hold|ready|hostname`.
  private func labelAndAnnotateCalls(
    _ script: Instruction, _ rows: [String], applying: String = "", latest: String = ""
  ) throws -> [String] {
    let host = try ShellHost()
    try host.program(
      "k3s",
      """
      case "$*" in
      *'get nodes -l'*) printf '%s\\n' \(rows.map(shellQuoted).joined(separator: " ")) ;;
      *' get jobs '*) printf '%s||\\n' master-2 master-3 ;;
      *status.applying*) printf %s \(shellQuoted(applying)) ;;
      *status.latestVersion*) printf %s \(shellQuoted(latest)) ;;
      *' get node '*) printf %s agent-plan ;;
      esac
      """)
    let result = try host.run(script)
    #expect(result.status == 0, "\(result.errors)")
    return try host.calls.filter { $0.contains(" label ") || $0.contains(" annotate ") }.map {
      $0.replacing("kubectl --request-timeout=20s ", with: "")
        .replacing("plan.upgrade.cattle.io/", with: "").replacing("helix.infra/", with: "")
    }
  }

  @Test("labels up-to-date agents as upgraded, and pauses the upgrade of all other agents")
  func markAgents() throws {
    let rows = [
      "done|v1.29.15+k3s1|\(Self.hash)||True|done", "fresh|v1.29.15+k3s1|||True|fresh",
      "held|v1.29.15+k3s1|disabled|agent-plan|True|held",
      "left-out|v1.29.15+k3s1|disabled||True|left-out", "off|v1.29.1+k3s2|old||Unknown|off",
      "behind|v1.29.1+k3s2|old||True|behind", "unmarked|v1.29.1+k3s2|||True|unmarked",
      "back|v1.29.1+k3s2|disabled|agent-plan|False|back",
    ]
    #expect(
      try labelAndAnnotateCalls(UpgradeScripts(plan: plan(.agent)).labelNodes, rows) == [
        "label node fresh --overwrite agent-plan=\(Self.hash)",
        "label node held --overwrite agent-plan=\(Self.hash)", "annotate node held holds-plan-",
        "annotate node off --overwrite holds-plan=agent-plan",
        "label node off --overwrite agent-plan=disabled",
        "annotate node behind --overwrite holds-plan=agent-plan",
        "label node behind --overwrite agent-plan=disabled",
        "annotate node unmarked --overwrite holds-plan=agent-plan",
        "label node unmarked --overwrite agent-plan=disabled",
      ])
  }

  @Test("pauses the upgrade of outdated servers that have not started upgrading")
  func markServers() throws {
    let rows = [
      "master-1|v1.29.15+k3s1|||True|master-1", "master-2|v1.29.1+k3s2|||True|master-2",
      "master-3|v1.29.1+k3s2|old||True|master-3", "master-4|v1.29.1+k3s2|||True|master-4",
      "master-5|v1.29.1+k3s2|disabled|server-plan|True|master-5",
    ]
    let script = UpgradeScripts(plan: plan(.server)).labelNodes
    #expect(
      try labelAndAnnotateCalls(script, rows, applying: #"["master-2","master-3","master-44"]"#)
        == [
          "label node master-1 --overwrite server-plan=\(Self.hash)",
          "label node master-2 --overwrite server-plan=due",
          "annotate node master-4 --overwrite holds-plan=server-plan",
          "label node master-4 --overwrite server-plan=disabled",
        ])
  }

  @Test("sets a node's UpgradePlan label to 'due' so that the controller starts its upgrade")
  func releasesNode() throws {
    #expect(
      try labelAndAnnotateCalls(UpgradeScripts(plan: plan(.agent)).allowUpgrade("worker-1"), [])
        == [
          "label node worker-1 --overwrite agent-plan=due", "annotate node worker-1 holds-plan-",
        ])
  }

  @Test("pauses all agent upgrades until the release channel is resolved to a version")
  func channel() throws {
    let channel = UpgradePlanObject.Target.channel("https://example.org/v1.29")
    let script = UpgradeScripts(plan: plan(.agent, channel)).labelNodes
    #expect(
      try labelAndAnnotateCalls(script, ["worker-1|v1.29.1+k3s2|disabled|agent-plan|True|worker-1"])
        .isEmpty)
    #expect(
      try labelAndAnnotateCalls(script, ["worker-1|v1.29.1+k3s2|||True|worker-1"]).last
        == "label node worker-1 --overwrite agent-plan=disabled")
  }

  @Test("an UpgradePlan for a fixed version requires a node label, but one for a channel does not")
  func selector() throws {
    for role in K3sNodeRole.allCases {
      let keys = { (target: UpgradePlanObject.Target?) in
        let spec = plan(role, target).object.body["spec"]?.mapping
        let selector = spec?["nodeSelector"]?.mapping?["matchExpressions"]?.list ?? []
        return selector.compactMap { expression -> String? in
          guard let fields = expression.mapping, fields["operator"]?.text == "Exists" else {
            return nil
          }
          return fields["key"]?.text
        }
      }
      #expect(keys(nil) == ["plan.upgrade.cattle.io/\(UpgradePlanObject.name(role))"])
      #expect(keys(.channel("https://example.org/v1.29")).isEmpty)
    }
  }
}
