import Foundation
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixK3s
@testable import HelixKubernetes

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
      node: K3sNode(cluster: k3s, member: k3s.agents[0], role: .agent, location: cluster.here),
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
  func cordonWithoutAnswer() throws {
    try host.program("k3s", "exit 1")
    #expect(try host.run(drain().cordonAndDrain[0]).status != 0)
    let calls = try host.calls
    #expect(calls.allSatisfy { !$0.contains("patch") })
  }

  @Test(
    "only a node that helix-infra cordoned is uncordoned", arguments: ["upgrade", "update", ""])
  func uncordon(_ mark: String) throws {
    try host.program("k3s", "case \"$*\" in *' get '*) printf %s '\(mark)' ;; esac")
    #expect(try host.run(drain().uncordon).status == 0)
    let patches = try host.calls.filter { $0.contains("patch") }
    #expect(patches.count == (mark.isEmpty ? 0 : 1))
    #expect(patches.allSatisfy { $0.contains(#""unschedulable":null"#) })
    // A leftover annotation from a controller upgrade would later uncordon a node that a user cordoned.
    #expect(patches.allSatisfy { $0.contains(#""helix.infra/before-upgrade":null"#) })
  }

  @Test(
    "uncordons a node before its check if no other node can run its pods",
    arguments: [
      ("", true), ("b|True||", false), ("b|True|true|", true), ("b|Unknown||", true),
      (#"b|True||{"effect":"NoExecute","key":"CriticalAddonsOnly","value":"true"}"#, true),
      (#"b|True||{"effect":"PreferNoSchedule","key":"spot"}"#, false),
      (#"b|True||{"effect":"NoSchedule","key":"edge"}"#, false),
    ])
  func onlyNode(other: String, uncordons: Bool) throws {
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

  @Test("a failed drain names the budgets that allow no eviction")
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

  @Test("allows a day for a drain that has no timeout")
  func unlimitedDrain() throws {
    guard case .launch(let script) = try drain(UpgradeSpec.Drain(timeout: 0)).cordonAndDrain[1]
    else { throw Diagnostic("the drain is not a background script") }
    #expect(script.timeout == 86400)
  }

  // MARK: - Facts

  @Test("reports budgets that allow no eviction, and lists pods only in their namespaces")
  func evictions() throws {
    try host.program("systemctl", "true")
    try host.program(
      "k3s",
      #"""
      case "$*" in
      *poddisruptionbudgets*)
        printf 'row\t0\tshop\tdb\t{"matchLabels":{"app":"db"}}\nrow\t\tnew\tfresh\t{}\nrow\t2\tweb\tfine\t{}\n'
        printf 'row\t0\tlonghorn-system\tinstance-manager-1a2b\t%s\nend\n' '{"matchLabels":{"longhorn.io/component":"instance-manager","longhorn.io/node":"worker-1"}}' ;;
      *'-n shop '*) printf 'pod\tshop\tdb-0\tworker-1\tRunning\tStatefulSet\t{"app":"db"}\npod\tshop\tdb-1\tworker-2\tPending\tStatefulSet\t{"app":"db"}\n' ;;
      *'-n new '*) ;;
      *) exit 1 ;;
      esac
      """#)
    let view = try #require(try host.ask(DisruptionBudgets.fact))
    // Longhorn's budget is ignored because Longhorn deletes it during the drain.
    #expect(view.budgets.map(\.name).sorted() == ["db", "fresh"])
    #expect(view.obstacles(on: "worker-1").map(\.budget) == ["shop/db"])
    #expect(view.obstacles(on: "worker-2").isEmpty)
    // A partial pod list is discarded, because it could hide a pod that makes the drain time out.
    for failing in ["new", "shop"] {
      try host.program(
        "k3s",
        #"""
        case "$*" in
        *poddisruptionbudgets*)
          printf 'row\t0\tshop\tdb\t{}\nrow\t0\tnew\tfresh\t{}\nend\n' ;;
        *'-n \#(failing) '*) exit 1 ;;
        esac
        """#)
      #expect(try host.ask(DisruptionBudgets.fact) == nil, "\(failing)")
    }
    try host.program("k3s", "exit 1")
    #expect(try host.ask(DisruptionBudgets.fact) == nil)
    try host.program("k3s", "case \"$*\" in *poddisruptionbudgets*) echo end ;; *) exit 1 ;; esac")
    #expect(try host.ask(DisruptionBudgets.fact)?.budgets == [])
  }

  @Test(
    "matches budget selectors with Kubernetes semantics",
    arguments: [
      ("{}", true), (#"{"matchLabels":{"app":"db"}}"#, true),
      (#"{"matchLabels":{"app":"db","tier":"x"}}"#, false),
      (#"{"matchExpressions":[{"key":"app","operator":"NotIn","values":["db"]}]}"#, false),
      (#"{"matchExpressions":[{"key":"app","operator":"In","values":["a","db"]}]}"#, true),
      (#"{"matchExpressions":[{"key":"tier","operator":"Exists"}]}"#, false),
      (#"{"matchExpressions":[{"key":"tier","operator":"DoesNotExist"}]}"#, true),
    ])
  func selectors(_ selector: String, _ covers: Bool) throws {
    let answer = """
      budget\tshop\tdb\t\(selector)
      pod\tshop\tdb-0\tworker-1\tRunning\tStatefulSet\t{"app":"db"}
      pod\tother\tdb-0\tworker-2\tRunning\tStatefulSet\t{"app":"db"}
      answered

      """
    let view = try #require(
      try DisruptionBudgets.fact.parse(FactAnswer(status: 0, output: answer)))
    #expect(view.obstacles(on: "worker-1").isEmpty != covers)
    #expect(view.obstacles(on: "worker-2").isEmpty)
  }

  @Test("requested APIs that will be removed are found in the metrics")
  func deprecated() throws {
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
      apis.missing(in: wanted).map(\.name) == ["flowcontrol.apiserver.k8s.io/v1beta3 flowschemas"])
    #expect(try apis.missing(in: #require(K3sVersion("v1.31.9+k3s1"))).isEmpty)
    // API server metrics are many megabytes, so a patch upgrade does not fetch them.
    let same = try #require(K3sVersion("v1.29.20+k3s1"))
    #expect(try host.ask(DeprecatedAPIs.fact(same)).apis.isEmpty)
  }

  @Test("redacts possible secrets in registries.yaml on the host")
  func registriesStay() throws {
    let canary = "canary-c0ffee"
    try host.write(
      """
      # password: \(canary)
      mirrors:
        docker.io:
          endpoint:
            - "https://puller:\(canary)@mirror.example.org"
            - https://plain.example.org   # fine
        "ghcr.io": { endpoint: ["https://\(canary)"] }
        quay.io:
          endpoint: ["https://x:\(canary)@quay.example.org"]
      configs:
        mirror.example.org:
          auth: { username: puller, password: \(canary) }
          tls:
            insecure_skip_verify: true
        other.example.org:
          auth:
            username: puller
            password: >-
              \(canary)
              - \(canary)
              endpoint \(canary)
            'identity_token': \(canary)

      """, to: "etc/rancher/k3s/registries.yaml")
    let (installed, raw) = try host.askRaw(InstalledRegistries.fact)
    #expect(!raw.contains(canary), "\(raw)")
    let shown = try #require(installed?.shown.description)
    #expect(shown.contains("    endpoint:\n      - \"https://…@mirror.example.org\"\n"))
    #expect(shown.contains("      - https://plain.example.org"))
    #expect(shown.contains("endpoint: [\"https://…@quay.example.org\"]"))
    #expect(shown.contains("insecure_skip_verify: true\n"))
    #expect(shown.contains("auth: \(RedactedText.placeholder)\n"))
    let same = try #require(try host.askRaw(InstalledRegistries.fact).0)
    #expect(same == installed)
    try host.write("mirrors:\n", to: "etc/rancher/k3s/registries.yaml")
    #expect(try host.askRaw(InstalledRegistries.fact).0?.fingerprint != installed?.fingerprint)
  }
}
