import Foundation
@testable import HelixApp
import HelixCluster
import HelixK3s
@testable import HelixKubernetes
import HelixLinode
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec
@testable import HelixUpgradeController
import Testing

/// A fixture directory for the upgrade controller: a declared cluster, its state, and the expected plan and status.
///
///     version v1.29.15+k3s1          through v1.28.15+k3s1     channel https://…
///     servers concurrency=1 drain=300 cordon=false window=02:00-05:00 toleration=KEY:EFFECT
///     agents concurrency=2 drain=300
///     node master-1 v1.29.1+k3s2 server cordoned ours before=open off held disabled done taint=K:E
///     strategy ssh
///     config flannel-iface wg0
///     plan server-plan v1.29.1+k3s2  applying=master-1 noted unasked unpolled for=v0.13.4
///     job apply-1 agent-plan worker-1 failed DeadlineExceeded
///     job apply-1 server-plan master-1 running failures=70
///     pod apply-1 worker-1 Pending prepare Completed|drain ImagePullBackOff
///     pod apply-1 master-1 Failed upgrade Error MESSAGE
///     log apply-1 TEXT
///     budget shop/web
///     unrestarted agent-plan worker-1
///     blocks shop/db worker-1
///     foreign k3s-server v1.29.9+k3s1 prepare=no selector=LABEL|none namespace=other hash=HASH flux=NAME
///     process worker-1 812 host there /usr/local/bin/k3s k3s-agent.service     none
///     controller absent
///     deprecated group="policy",removed_release="1.30",resource="things",version="v1beta1"
///     turns before: balancer drain
///     check test -e /srv
///     unverified worker-1 v1.29.1+k3s2 restarted
///     rolled-back master-1 v1.29.15+k3s1
///     unlisted pool-1 v1.29.15+k3s1 held
///     components-unchecked master-1
///     fresh
///
/// Hosts report healthy defaults. A file `facts/HOST/FACT.txt` overrides the output of one fact.
struct UpgradeCase: CustomTestStringConvertible, Sendable {
  let name: String
  let folder: URL
  private(set) var lines: [[String]] = []

  var testDescription: String { name }

  static let all: [UpgradeCase] = {
    let root = fixtureDirectory(of: "HelixUpgradeControllerTests").appending(path: "system-upgrade")
    let names = (try? FileManager.default.contentsOfDirectory(atPath: root.path)) ?? []
    return names.sorted().compactMap { try? UpgradeCase(folder: root.appending(path: $0)) }
  }()

  init(folder: URL) throws {
    self.init(
      name: folder.lastPathComponent, folder: folder,
      text: try String(contentsOf: folder.appending(path: "cluster.txt"), encoding: .utf8))
  }

  init(
    name: String, folder: URL = fixtureDirectory(of: "HelixUpgradeControllerTests"), text: String
  ) {
    self.folder = folder
    self.name = name
    lines = text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map { words(of: $0) }
  }

  private func rows(_ word: String) -> [[String]] {
    lines.filter { $0[0] == word }.map { Array($0.dropFirst()) }
  }

  private func firstRow(_ word: String) -> [String]? { rows(word).first }
  private var isFresh: Bool { firstRow("fresh") != nil }
  private let placeholderLocation = SourceLocation(
    file: "inventory/cluster.yaml", line: 9, column: 3)

  // MARK: - Desired state

  private func nodes(_ isServer: Bool) -> [[String]] {
    rows("node").filter { $0.contains("server") == isServer }
  }

  private var cluster: K3sCaseCluster {
    get throws {
      let version = firstRow("version")?[0] ?? "v1.29.15+k3s1"
      var text = "version \(version)\n"
      for node in nodes(true) { text += "server \(node[0]) \(isFresh ? "fresh" : "server")\n" }
      for node in nodes(false) { text += "agent \(node[0]) \(isFresh ? "fresh" : "agent")\n" }
      for taint in rows("node-taint") { text += "server-config node-taint [\(taint[0])]\n" }
      for setting in rows("config") { text += "config \(setting.joined(separator: " "))\n" }
      for hooks in rows("turns") { text += "turns \(hooks.joined(separator: " "))\n" }
      return try K3sCaseCluster(text)
    }
  }

  private func located(_ text: String) -> Located<String> { Located(text, at: placeholderLocation) }

  private func parsePlanSpec(_ words: [String]) -> UpgradeSpec.PlanSpec {
    var plan = UpgradeSpec.PlanSpec(location: placeholderLocation)
    for word in words {
      let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
      switch parts[0] {
      case "concurrency": plan.concurrency = Int(parts[1]) ?? 1
      case "drain": plan.drain = UpgradeSpec.Drain(timeout: Int(parts[1]) ?? 300)
      case "cordon": plan.cordon = parts[1] == "true"
      case "window":
        let times = parts[1].split(separator: "-").map { located(String($0)) }
        plan.window = UpgradeSpec.Window(days: [], start: times[0], end: times[1])
      case "toleration":
        let taint = parts[1].split(separator: ":").map(String.init)
        let draft: ManifestValue = [
          "key": .text(taint[0]), "operator": "Exists", "effect": .text(taint[1]),
        ]
        plan.tolerations = (plan.tolerations ?? []) + [draft.node(at: placeholderLocation)]
      default: Issue.record("unknown plan setting \"\(word)\"")
      }
    }
    return plan
  }

  private var upgrade: UpgradeSpec {
    UpgradeSpec(
      strategy: firstRow("strategy").flatMap { .init(rawValue: $0[0]) } ?? .controller,
      through: rows("through").compactMap { K3sVersion($0[0]) }.map {
        Located($0, at: placeholderLocation)
      },
      channel: firstRow("channel").map { located($0[0]) },
      controller: .init(version: located(firstRow("release")?[0] ?? "v0.13.4")),
      servers: parsePlanSpec(firstRow("servers") ?? []),
      agents: parsePlanSpec(firstRow("agents") ?? []),
      location: placeholderLocation)
  }

  var inventory: Inventory {
    get throws {
      var inventory = try cluster.inventory
      inventory.cluster?.upgrade = firstRow("strategy")?[0] == "none" ? nil : upgrade
      inventory.cluster?.rollout.checks = rows("check").map {
        HookCommand($0.joined(separator: " "))
      }
      return inventory
    }
  }

  func desired() throws -> DesiredState {
    let inventory = try inventory
    let hosts = inventory.hosts.map(\.name)
    let given: Set = [K3sRole.role.name, SystemUpgradeRole.role.name]
    let call = { (role: String, earlier: [String: [HostName]]) in
      RoleCall(
        role: role, hosts: hosts, earlier: earlier, given: given, location: placeholderLocation)
    }
    let k3s = try Catalogue.core.addingLinode().resources(
      for: call(K3sRole.role.name, [:]), inventory: inventory)
    let upgrade = try Catalogue.core.addingLinode().resources(
      for: call(SystemUpgradeRole.role.name, isFresh ? [K3sRole.role.name: hosts] : [:]),
      inventory: inventory)
    let title = "upgrade"
    return DesiredState(
      stages: (isFresh ? [Stage(title: "k3s", items: [.init(resources: k3s)])] : [])
        + [Stage(title: title, items: [.init(resources: upgrade)])])
  }

  // MARK: - Facts

  func observation() throws -> Observation {
    let cluster = try cluster
    let deprecated = rows("deprecated").map { "deprecated \($0[0])\n" }.joined()
    var observation = try cluster.observation { host, fact in
      if fact.rawValue == "k3s-deprecated" { return deprecated }
      if fact.rawValue == "k3s-state", rows("components-unchecked").contains([host.rawValue]) {
        return try? K3sScenario.profile("server", "k3s-state") + "components-unchecked\n"
      }
      if fact.rawValue == "k3s-state", !rollbackRecord(host).isEmpty {
        return try? K3sScenario.profile("server", "k3s-state") + rollbackRecord(host)
      }
      let file = folder.appending(path: "facts/\(host)/\(fact).txt")
      return try? String(contentsOf: file, encoding: .utf8)
    }
    for (host, requests) in try desired().requiredFacts {
      guard case .answered(var answers) = observation.hosts[host] else { continue }
      for request in requests where answers[request.id] == nil {
        answers[request.id] = FactAnswer(status: 0, output: try answer(request.id, host))
      }
      for fact in UpgradeStatus.requests where fact.id != K3sHostState.fact.request.id {
        answers[fact.id] = FactAnswer(status: 0, output: try answer(fact.id, host))
      }
      observation.hosts[host] = .answered(answers)
    }
    for (host, requests) in try desired().followUpFacts(
      observation, fingerprints: PlainFingerprints())
    {
      guard case .answered(var answers) = observation.hosts[host] else { continue }
      for request in requests {
        answers[request.id] = FactAnswer(status: 0, output: try answer(request.id, host))
      }
      observation.hosts[host] = .answered(answers)
    }
    return observation
  }

  /// Returns an observation in which all servers answer every status request with `text`.
  func observation(answering text: String) -> Observation {
    let answers = UpgradeStatus.requests.map { ($0.id, FactAnswer(status: 0, output: text)) }
    let answered = Observation.HostAnswers.answered(Dictionary(uniqueKeysWithValues: answers))
    return Observation(
      hosts: Dictionary(uniqueKeysWithValues: nodes(true).map { (HostName($0[0]), answered) }))
  }

  /// Returns the upgrade status, with the given servers unreachable.
  func status(without unreachable: [HostName] = []) throws -> UpgradeStatus.Answer {
    let servers = try nodes(true).map { node -> (HostName, Observation.HostAnswers) in
      let host = HostName(node[0])
      let answers = try UpgradeStatus.requests.map { request in
        (request.id, FactAnswer(status: 0, output: try answer(request.id, host)))
      }
      let answered = Observation.HostAnswers.answered(Dictionary(uniqueKeysWithValues: answers))
      let error = Diagnostic("cannot connect", at: .host(host, address: nil))
      return (host, unreachable.contains(host) ? .unreachable(error) : answered)
    }
    return try UpgradeStatus.read(
      Observation(hosts: Dictionary(uniqueKeysWithValues: servers)), inventory: inventory)
  }

  private func answer(_ id: FactID, _ host: HostName) throws -> String {
    let name = id.rawValue
    if name == K3sProcesses.fact.request.id.rawValue { return processOutput(host.rawValue) }
    if id == JobUpgrade.fact.request.id {
      let words = rows("unverified").first { $0[0] == host.rawValue }
      return words.map { "from \($0.dropFirst().joined(separator: "\n"))\n" } ?? ""
    }
    if name == UpgradeObjects.fact.request.id.rawValue {
      return isFresh ? "silent" : try objectRows()
    }
    if id == K3sHostState.fact.request.id {
      return try K3sScenario.profile("server", name) + rollbackRecord(host)
    }
    if name == UpgradeBlockers.fact.request.id.rawValue { return blockerRows }
    if name == DisruptionBudgets.fact.request.id.rawValue {
      return isFresh ? "silent" : disruptionBudgetRows
    }
    guard name.hasPrefix("object:") else { throw Diagnostic("unexpected fact \(name)") }
    return firstRow("controller")?[0] == "absent" ? "absent\nwhole\n" : "same\nwhole\n"
  }

  private func rollbackRecord(_ host: HostName) -> String {
    rows("rolled-back").filter { $0[0] == host.rawValue }
      .map { "taken-back digest@\($0[1]) pod shop/web is not ready\n" }.joined()
  }

  private func processOutput(_ host: String) -> String {
    let unit = nodes(true).contains { $0[0] == host } ? "k3s" : "k3s-agent"
    let own = rows("process").filter { $0[0] == host }.map { Array($0.dropFirst()) }
    let usual = ["812", "host", "there", "/usr/local/bin/k3s", unit + ".service"]
    let listed = (own.isEmpty ? [usual] : own).filter { $0 != ["none"] }
    let lines = listed.map { "k3s " + $0.joined(separator: " ") }
    return (lines + ["searched"]).joined(separator: "\n")
  }

  /// Rows for PodDisruptionBudgets that allow no eviction, each with a matching pod.
  private var disruptionBudgetRows: String {
    let rows = rows("blocks").flatMap { words in
      let name = words[0].split(separator: "/").map(String.init)
      let selector = #"{"matchLabels":{"app":"\#(name[1])"}}"#
      return [
        "budget\t\(name[0])\t\(name[1])\t\(selector)",
        "pod\t\(name[0])\t\(name[1])-0\t\(words[1])\tRunning\tStatefulSet\t{\"app\":\"\(name[1])\"}",
      ]
    }
    return (rows + ["answered"]).joined(separator: "\n") + "\n"
  }

  private func objectRows() throws -> String {
    let nodes = try (rows("node") + rows("unlisted")).map(nodeRow)
    let plans = try rows("plan").map(planRow) + rows("foreign").map(unmanagedPlanRow)
    let jobs = rows("job").map(jobRow)
    let controller =
      firstRow("controller")?[0] == "absent"
      ? [] : ["controller rancher/system-upgrade-controller:v0.13.4\t1"]
    return (nodes + plans + jobs + controller + ["whole"]).joined(separator: "\n") + "\n"
  }

  private static func json(_ draft: ManifestValue) -> String {
    let location = SourceLocation(file: "case", line: 1, column: 1)
    return JSONText.write(draft.node(at: location)).split(separator: "\n")
      .map { $0.drop { $0 == " " } }.joined()
  }

  private func nodeRow(_ words: [String]) throws -> String {
    let isServer = words.contains("server")
    let plan = isServer ? "server-plan" : "agent-plan"
    var labels: [(String, ManifestValue)] = [("kubernetes.io/hostname", .text(words[0]))]
    if isServer { labels.append((NodeLabels.controlPlane, "true")) }
    if words.contains("held") || words.contains("disabled") {
      labels.append((NodeLabels.plan(plan), "disabled"))
    }
    if words.contains("done") { labels.append((NodeLabels.plan(plan), "hash")) }
    var taints: [ManifestValue] = []
    for word in words {
      let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
      if parts[0] == "hostname" { labels[0].1 = .text(parts[1]) }
      guard parts[0] == "taint", let taint = NodeTaint(flag: parts[1]) else { continue }
      taints.append(["key": .text(taint.key), "effect": .text(taint.effect)])
    }
    let ready = words.contains("off") ? "Unknown" : "True"
    return [
      "node \(words[0])", words[1], ready, isServer ? "True" : "",
      words.contains("cordoned") ? "true" : "", Self.json(.fields(labels)),
      taints.isEmpty ? "" : Self.json(.list(taints)), words.contains("held") ? plan : "",
      words.first { $0.hasPrefix("before=") }.map { String($0.dropFirst(7)) } ?? "",
      words.contains("ours") ? "upgrade" : "",
    ].joined(separator: "\t")
  }

  /// Returns the row of a Plan that helix-infra applied for the given version.
  private func planRow(_ words: [String]) throws -> String {
    let role: K3sNodeRole = words[0] == "server-plan" ? .server : .agent
    let inventory = try inventory
    let spec = try #require(inventory.cluster)
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let taints = rows("node").filter { $0.contains("server") == (role == .server) }
      .flatMap { $0 }.filter { $0.hasPrefix("taint=") }
      .compactMap { NodeTaint(flag: String($0.dropFirst(6))) }
    let target: UpgradePlanObject.Target =
      words[1].hasPrefix("http")
      ? .channel(words[1]) : .release(try #require(K3sVersion(words[1])))
    let controller = words.first { $0.hasPrefix("for=") }.map { String($0.dropFirst(4)) }
    let wanted = UpgradeRollout.desiredPlan(
      role, cluster, upgrade, ControllerRelease(controller ?? upgrade.controller.version.value),
      target, taints)
    let applying = words.first { $0.hasPrefix("applying=") }.map { [String($0.dropFirst(9))] }
    let latest = words.first { $0.hasPrefix("latest=") }.map { String($0.dropFirst(7)) } ?? words[1]
    let status: ManifestValue = [
      "latestVersion": .text(latest.replacingOccurrences(of: "+", with: "-")),
      "latestHash": "hash", "applying": .list((applying ?? []).map(ManifestValue.text)),
      "conditions": [
        [
          "type": "LatestResolved", "status": "True",
          "reason": words[1].hasPrefix("http") && !words.contains("unpolled")
            ? "Channel" : "Version",
        ]
      ],
    ]
    var body = wanted.object.body["spec"] ?? YAMLNode(.null, at: placeholderLocation)
    if words.contains("extra") {
      var fields = try #require(body.mapping)
      let more = YAMLNode(.bool(true), at: placeholderLocation)
      fields.set(.init(key: "exclusive", keyLocation: placeholderLocation, value: more))
      body = YAMLNode(.mapping(fields), at: placeholderLocation)
    }
    return [
      "plan system-upgrade", words[0], Self.json(.node(body)), Self.json(status),
      words.contains("noted") ? words[1] : "", words.contains("unasked") ? "true" : "", "",
    ].joined(separator: "\t")
  }

  private func unmanagedPlanRow(_ words: [String]) -> String {
    let label = words.first { $0.hasPrefix("selector=") }.map { String($0.dropFirst(9)) }
    let selector: ManifestValue = [
      "matchExpressions": [["key": .text(label ?? NodeLabels.controlPlane), "operator": "Exists"]]
    ]
    let spec: ManifestValue = [
      "version": .text(words[1]), "upgrade": ["image": "rancher/k3s-upgrade"],
      "drain": ["force": true],
      "nodeSelector": label == "none" ? .absent : selector,
    ]
    let value = { (key: String) in
      words.first { $0.hasPrefix("\(key)=") }.map { String($0.dropFirst(key.count + 1)) }
    }
    let status: ManifestValue = ["latestHash": .text(value("hash") ?? "")]
    return [
      "plan " + (value("namespace") ?? "system-upgrade"), words[0], Self.json(spec),
      Self.json(status), "", "", value("flux") ?? "",
    ].joined(separator: "\t")
  }

  private func jobRow(_ words: [String]) -> String {
    let labels: ManifestValue = [
      "upgrade.cattle.io/plan": .text(words[1]), "upgrade.cattle.io/node": .text(words[2]),
      "upgrade.cattle.io/version": .text(
        (rows("plan").first { $0[0] == words[1] }?[1] ?? "v").replacingOccurrences(
          of: "+", with: "-")),
    ]
    return [
      "job \(words[0])", Self.json(labels), words[3] == "waiting" ? "0" : "1",
      words[3] == "complete" ? "True" : "", words[3] == "failed" ? "True" : "",
      words.dropFirst(4).first { !$0.contains("=") } ?? "",
      words.first { $0.hasPrefix("failures=") }.map { String($0.dropFirst(9)) } ?? "",
    ].joined(separator: "\t")
  }

  /// Returns a container status for text such as `drain ImagePullBackOff` or `upgrade Error MESSAGE`.
  private func containerStatus(_ text: Substring) -> String {
    let words = words(of: text)
    let image =
      words[0] == "drain" ? "rancher/kubectl:v1.29.2" : "rancher/k3s-upgrade:v1.29.15-k3s1"
    let reason = words.dropFirst().first
    let message = words.dropFirst(2).joined(separator: " ")
    let state: ManifestValue =
      switch reason {
      case nil: ["running": ["startedAt": "2026-03-01T10:00:00Z"]]
      case "Completed": ["terminated": ["reason": "Completed", "exitCode": 0]]
      case "Error":
        [
          "terminated": [
            "reason": "Error", "exitCode": 1, "message": message.isEmpty ? .absent : .text(message),
          ]
        ]
      case let reason?: ["waiting": ["reason": .text(reason)]]
      }
    return [words[0], image, Self.json(state), ""].joined(separator: "\t")
  }

  private var blockerRows: String {
    let pods = rows("pod").map { words in
      let containers = words.dropFirst(3).joined(separator: " ").split(separator: "|")
      return ["pod \(words[0])-x", words[0], words[1], words[2], "2026-03-01T10:00:00Z\t"]
        .joined(separator: "\t") + containers.map(containerStatus).joined()
    }
    let logs = rows("log").map { words in
      "log \(words[0])-x\t\(words.dropFirst().joined(separator: " "))"
    }
    let budgets = rows("budget").map { "budget \($0[0])\t0\t1\t1\t{}" }
    let unrestarted: [String] = rows("unrestarted").map { "unrestarted \($0[0])\t\($0[1])" }
    return (pods + logs + budgets + unrestarted).joined(separator: "\n") + "\n"
  }
}

private func words(of line: Substring) -> [String] { line.split(separator: " ").map(String.init) }
