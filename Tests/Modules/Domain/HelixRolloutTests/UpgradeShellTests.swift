import Foundation
import HelixCluster
import HelixModel
import HelixPlan
@testable import HelixRollout
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the upgrade scripts in a real shell with a k3s stub that records its calls.
@Suite("upgrade scripts in a shell")
struct UpgradeShellTests {
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  // MARK: - Cordon

  private func drain(_ drain: UpgradeSpec.Drain? = nil) throws -> NodeDrain {
    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let spec = try #require(cluster.inventory.cluster)
    let k3s = try K3sCluster(spec, inventory: cluster.inventory, managed: [])
    return NodeDrain(
      node: K3sNode(
        cluster: k3s, member: k3s.agents[0], role: .agent, location: cluster.placeholderLocation,
        operation: .apply),
      purpose: "upgrade", drain: drain)
  }

  @Test(
    "cordons and annotates a node unless it is already cordoned",
    arguments: [
      ("cordoned= for=", true), ("cordoned=true for=upgrade", false), ("cordoned=true for=", false),
      ("cordoned=false for=upgrade", true),
    ])
  func cordon(_ state: String, _ patches: Bool) throws {
    try host.program("k3s", "case \"$*\" in *' get '*) echo '\(state)' ;; esac")
    let result = try host.run(drain().cordonAndDrain[0])
    #expect(result.status == 0, "\(result.errors)")
    let patch =
      "kubectl --request-timeout=20s patch node worker-1 --type merge -p "
      + #"{"metadata":{"annotations":{"helix.infra/cordoned":"upgrade"}},"spec":{"unschedulable":true}}"#
    let calls = try host.calls
    #expect(calls.contains(patch) == patches, "\(calls)")
  }

  @Test("a node whose state cannot be read is not cordoned")
  func cordonWithUnreadableNode() throws {
    try host.program("k3s", "exit 1")
    #expect(try host.run(drain().cordonAndDrain[0]).status != 0)
    let calls = try host.calls
    #expect(calls.allSatisfy { !$0.contains("patch") })
  }

  @Test(
    "uncordons a node only if helix-infra cordoned it", arguments: ["upgrade", "update", ""])
  func uncordon(_ mark: String) throws {
    try host.program("k3s", "case \"$*\" in *' get '*) printf %s '\(mark)' ;; esac")
    #expect(try host.run(drain().uncordon).status == 0)
    let patches = try host.calls.filter { $0.contains("patch") }
    #expect(patches.count == (mark.isEmpty ? 0 : 1))
    #expect(patches.allSatisfy { $0.contains(#""unschedulable":null"#) })
    // The controller upgrade annotation must be removed too, or a later run could undo a user's cordon.
    #expect(patches.allSatisfy { $0.contains(#""helix.infra/before-upgrade":null"#) })
  }

  @Test(
    "uncordons a node before its health check if no other node can run its pods",
    arguments: [
      ("", true), ("b|True||", false), ("b|True|true|", true), ("b|Unknown||", true),
      (#"b|True||{"effect":"NoExecute","key":"CriticalAddonsOnly","value":"true"}"#, true),
      (#"b|True||{"effect":"PreferNoSchedule","key":"spot"}"#, false),
      (#"b|True||{"effect":"NoSchedule","key":"edge"}"#, false),
    ])
  func uncordonsOnlySchedulableNode(other: String, uncordons: Bool) throws {
    for mark in ["", "upgrade"] {
      try host.program(
        "k3s",
        """
        case "$*" in
        *' get node '*) echo '\(mark)' ;;
        *' get nodes '*) echo 'worker-1|True|true|{"effect":"NoSchedule","key":"edge"}'; echo '\(other)' ;;
        esac
        """)
      #expect(try host.apply([drain().uncordonIfOnlyNode]).status == 0)
      let isPatched = try host.calls.contains { $0.contains(" patch ") }
      #expect(isPatched == (uncordons && !mark.isEmpty))
    }
  }

  @Test("lists the blocking PodDisruptionBudgets when a drain fails")
  func drainBlocked() throws {
    try host.program("sleep", "true")
    try host.program(
      "k3s",
      """
      case "$*" in
      *' drain '*) echo "error when evicting pods" >&2; exit 1 ;;
      *poddisruptionbudgets*) printf 'row\\t0\\tshop\\tdb\\t{}\\nrow\\t1\\tshop\\tweb\\t{}\\nend\\n' ;;
      esac
      """)
    var drain = UpgradeSpec.Drain(timeout: 90)
    drain.gracePeriod = 20
    drain.force = true
    drain.disableEviction = true
    drain.podSelector = "app notin (db)"
    let result = try host.run(self.drain(drain).cordonAndDrain[1])
    #expect(result.status == 1)
    #expect(result.errors.contains("  shop/db") && !result.errors.contains("shop/web"))
    #expect(
      try host.calls[0]
        == "kubectl drain worker-1 --timeout=90s --ignore-daemonsets --delete-emptydir-data --force"
        + " --disable-eviction --grace-period=20 --pod-selector=app notin (db)")
    try host.program("k3s", "true")
    #expect(try host.run(self.drain(drain).cordonAndDrain[1]).status == 0)
  }

  @Test(
    "retries a drain after an API error, within its timeout",
    arguments: [
      (timeout: 300, failures: 1, limits: [300, 195]),
      (timeout: 900, failures: 9, limits: [900, 795, 695]),
      (timeout: 100, failures: 1, limits: [100]),
      (timeout: 0, failures: 2, limits: [0, 0, 0]),
    ])
  func drainRetry(timeout: Int, failures: Int, limits: [Int]) throws {
    let attempts = #"$(grep -c ' drain ' "$ROOT/calls")"#
    try host.program("sleep", "true")
    try host.program("date", "echo $((\(attempts) * 100))")
    try host.program(
      "k3s", "[ \(attempts) -gt \(failures) ] || { echo etcdserver: leader changed >&2; exit 1; }")
    let result = try host.apply([drain(UpgradeSpec.Drain(timeout: timeout)).cordonAndDrain[1]])
    #expect((result.status == 0) == (limits.count > failures))
    let drains = try host.calls.filter { $0.contains(" drain ") }
    #expect(drains.map { $0.split(separator: " ")[3] } == limits.map { "--timeout=\($0)s" })
  }

  @Test("tries three times to delete a node password during an etcd election", arguments: [2, 3])
  func passwordRetry(failures: Int) throws {
    let attempts = #"$(grep -c ' delete ' "$ROOT/calls")"#
    try host.program("sleep", "true")
    try host.program(
      "k3s", "[ \(attempts) -gt \(failures) ] || { echo etcdserver: leader changed >&2; exit 1; }")
    let result = try host.apply([.run(script: NodeDeletion(name: "worker-1").deletePassword)])
    #expect((result.status == 0) == (failures < 3))
  }

  @Test("limits a drain to 24 hours if its timeout is 0")
  func unlimitedDrain() throws {
    guard case .launch(let script) = try drain(UpgradeSpec.Drain(timeout: 0)).cordonAndDrain[1]
    else { throw Diagnostic("the drain is not a background script") }
    #expect(script.timeout == 86400)
  }

  // MARK: - Facts

  @Test("detects deprecated API usage from the API server metrics")
  func deprecatedAPIs() throws {
    try host.program("systemctl", "true")
    try host.program(
      "k3s",
      #"""
      case "$*" in
      --version) echo 'k3s version v1.29.15+k3s1 (abc)' ;;
      *) printf '%s\n' '# TYPE apiserver_requested_deprecated_apis gauge' \
        'apiserver_requested_deprecated_apis{group="flowcontrol.apiserver.k8s.io",removed_release="1.32",resource="flowschemas",subresource="",version="v1beta3"} 1' \
        'apiserver_requested_deprecated_apis{group="",removed_release="",resource="componentstatuses",subresource="",version="v1"} 1' \
        'apiserver_request_total{code="200"} 7' ;;
      esac
      """#)
    let wanted = try #require(K3sVersion("v1.32.1+k3s1"))
    let apis = try host.ask(DeprecatedAPIs.fact(wanted))
    #expect(
      apis.removedAPIs(in: wanted).map(\.name) == [
        "flowcontrol.apiserver.k8s.io/v1beta3 flowschemas"
      ])
    #expect(try apis.removedAPIs(in: #require(K3sVersion("v1.31.9+k3s1"))).isEmpty)
    // API server metrics are many megabytes, so a patch upgrade does not fetch them.
    let same = try #require(K3sVersion("v1.29.20+k3s1"))
    #expect(try host.ask(DeprecatedAPIs.fact(same)).apis.isEmpty)
  }
}
