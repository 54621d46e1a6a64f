package import Foundation
@testable import HelixLinode
package import HelixModel
package import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixApp
@testable package import HelixStatus

/// A fixture directory with a cluster definition, host facts, and the expected text and JSON of `status`.
///
/// The definition in cluster.txt consists of lines such as these:
///
///     server master-1 server
///     agent worker-1 silent
///     endpoint 192.0.2.10
///     virtual-ip 192.0.2.10
///     endpoint-down
///     endpoint-without-etcd
///     disconnects master-1
///     limit worker-1 worker-2
///     node worker-2 not-ready KubeletNotReady container runtime network not ready
///     node worker-1 cordoned note=upgrade
///     node worker-3 absent
///     node master-1 sqlite
///     node worker-2 turn=restart
///     node master-1 owes=after-all keys=prepare-1
///     node burst-1 agent release=v1.28.5+k3s1
///     node burst-2 agent pool=burst
///     pool burst
///     site pilot-light
///     pod default web-1 0/1 CrashLoopBackOff 3d worker-2
///     plan system-upgrade agents v1.29.1-k3s2 HASH worker-1
///     done worker-2 agents=HASH
///     lock master-1 live 12 alice taken=89816 renewed=89997
///     snapshot SAVED|unread RPO [TIME-OF-A-FAILED-UPLOAD]
///
/// The word after a host is its profile: a directory in `hosts`, or `silent` for an unreachable host.
/// The case's own `facts/HOST/FACT.txt` overrides the profile's file.
package struct StatusCase: CustomTestStringConvertible, Sendable {
  struct CaseHost: Sendable {
    var name: HostName
    var isServer: Bool
    var profile: String
    var address: String
  }

  package let folder: URL
  private(set) var hosts: [CaseHost] = []
  private var endpoint: String?
  private var usesVirtualIP = false
  private var endpointIsDown = false
  /// Whether the server behind the endpoint returns its CA certificate but fails API requests.
  private var endpointLacksEtcd = false
  /// The server that becomes unreachable when it is asked for the nodes.
  private var disconnectingHost: HostName?
  private var limit: [HostName]?
  private var nodes: [String: [String]] = [:]
  private var completedPlanHashes: [String: [String]] = [:]
  private var pods: [[String]] = []
  private var plans: [[String]] = []
  private var locks: [String: [String]] = [:]
  /// The time of the newest snapshot in S3, and the failover target's recovery point objective.
  private var snapshot: [String]?
  private var pools: [String] = []
  /// The site that the hosts belong to.
  private var site: String?
  var upgrade: UpgradeSpec?
  /// The data of the pools' ConfigMap, as JSON.
  package var poolRecord = "{}"
  /// Extra lines to include in the API response.
  package var extraRows: [String] = []

  package static let release = "v1.29.1+k3s2"
  package static let now = 1_700_000_000
  private static let ca = String(repeating: "ca01", count: 16)
  package static let root = repository.appending(
    path: "Tests/Modules/Features/HelixStatusTests/Fixtures/status")

  package static let all: [StatusCase] = {
    let cases = root.appending(path: "cases")
    let names = (try? FileManager.default.contentsOfDirectory(atPath: cases.path)) ?? []
    return names.sorted().compactMap { try? StatusCase(folder: cases.appending(path: $0)) }
  }()

  package init(folder: URL) throws {
    self.folder = folder
    let text = try String(contentsOf: folder.appending(path: "cluster.txt"), encoding: .utf8)
    for line in text.split(separator: "\n") where !line.hasPrefix("#") {
      let words = line.split(separator: " ").map(String.init)
      applyLine(words[0], Array(words.dropFirst()))
    }
  }

  package var testDescription: String { folder.lastPathComponent }

  /// Applies one line of cluster.txt.
  package mutating func applyLine(_ word: String, _ rest: [String]) {
    switch word {
    case "server", "agent":
      let number = hosts.count { $0.isServer == (word == "server") } + 1
      hosts.append(
        CaseHost(
          name: HostName(rest[0]), isServer: word == "server", profile: rest[1],
          address: "192.0.2.\((word == "server" ? 10 : 20) + number)"))
    case "endpoint": endpoint = rest[0]
    case "virtual-ip": (endpoint, usesVirtualIP) = (rest[0], true)
    case "endpoint-down": endpointIsDown = true
    case "endpoint-without-etcd": endpointLacksEtcd = true
    case "disconnects": disconnectingHost = HostName(rest[0])
    case "limit": limit = rest.map { HostName($0) }
    case "node": nodes[rest[0]] = Array(rest.dropFirst())
    case "done": completedPlanHashes[rest[0]] = Array(rest.dropFirst())
    case "pod": pods.append(rest)
    case "plan": plans.append(rest)
    case "snapshot": snapshot = rest
    case "pool": pools.append(rest[0])
    case "site": site = rest[0]
    case "lock": locks[rest[0]] = Array(rest.dropFirst())
    default: Issue.record("unknown keyword \"\(word)\" in cluster.txt")
    }
  }

  /// Returns the status report for this cluster.
  package func report(hasEnded: (LockHolder) -> Bool = { _ in false }) throws -> StatusReport {
    try query().report(observe().observation, now: Self.now, hasEnded: hasEnded)
  }

  /// Simulates each round of fact requests made by `status`.
  package func observe() throws -> (observation: Observation, rounds: [[HostName: [FactRequest]]]) {
    let query = try query()
    var observation = Observation()
    var rounds: [[HostName: [FactRequest]]] = []
    var requests = query.requiredFacts
    while !requests.isEmpty {
      rounds.append(requests)
      var round = Observation()
      for host in hosts {
        round.hosts[host.name] = try requests[host.name].map { try answers(to: $0, of: host) }
      }
      observation.merge(round)
      requests = query.followUp(to: observation)
    }
    return (observation, rounds)
  }

  func query() throws -> StatusQuery {
    var inventory = Inventory(hosts: inventoryHosts, groups: [])
    if let snapshot {
      var target = AWSSpec.Target(
        name: Located("pilot-light", at: location), region: Located("eu-central-1", at: location),
        instanceType: Located("t3.large", at: location), servers: 1, agents: 0)
      target.recoveryPointObjective = Int(snapshot[1])
      inventory.aws = AWSSpec(targets: [target])
    }
    if !pools.isEmpty {
      inventory.linode = LinodeSpec(
        token: Located(SecretName("linode-token"), at: location), pools: pools.map { pool($0) })
    }
    var spec = self.spec
    spec.upgrade = upgrade
    spec.k3s.usesVirtualIP = usesVirtualIP
    return try StatusQuery(
      spec, inventory: inventory, shown: limit ?? hosts.map(\.name), pools: LinodePoolProvider())
  }

  private func pool(_ name: String) -> LinodeSpec.Pool {
    LinodeSpec.Pool(
      name: Located(name, at: location), region: Located("eu-central", at: location),
      type: Located("g6-nanode-1", at: location), image: Located("linode/debian12", at: location),
      minimum: 1, maximum: 3)
  }

  private var hostVariables: Mapping {
    guard let site else { return Mapping() }
    return Mapping([
      Mapping.Entry(
        key: "helix_place", keyLocation: location, value: YAMLNode(.text(site), at: location))
    ])
  }

  private var inventoryHosts: [HelixModel.Host] {
    hosts.map { host in
      HelixModel.Host(
        name: host.name, connection: Connection(address: host.address), groups: [],
        variables: hostVariables, location: location)
    }
  }

  private var location: HelixModel.SourceLocation {
    HelixModel.SourceLocation(file: "inventory/cluster.yaml", line: 1, column: 1)
  }

  private var spec: ClusterSpec {
    let version = K3sVersion(major: 1, minor: 29, patch: 1, build: 2)
    return ClusterSpec(
      name: Located("helix", at: location),
      k3s: K3sSpec(
        version: Located(version, at: location), servers: hosts.filter(\.isServer).map(\.name),
        agents: hosts.filter { !$0.isServer }.map(\.name),
        endpoint: endpoint.map { Located($0, at: location) },
        token: Located(SecretName("k3s-token"), at: location)),
      location: location)
  }
}

// MARK: - Answers

extension StatusCase {
  private func answers(
    to requests: [FactRequest], of host: CaseHost
  ) throws -> Observation.HostAnswers {
    let isLost = disconnectingHost == host.name && requests.contains { $0.id == "k3s-nodes" }
    guard host.profile != "silent", !isLost else {
      return .unreachable(
        Diagnostic(
          "cannot connect to \(host.name)", reason: "no route to host",
          remedy: "see whether it is on"))
    }
    let answers = try requests.map { ($0.id, try answer($0.id, of: host)) }
    return .answered(Dictionary(uniqueKeysWithValues: answers))
  }

  private func answer(_ fact: FactID, of host: CaseHost) throws -> FactAnswer {
    if fact == "k3s-machine" { return FactAnswer(status: 0, output: "machine x86_64\n") }
    if fact == "linode-pool-record" {
      return FactAnswer(status: 0, output: #"record {"items":[{"data":\#(poolRecord)}]}"# + "\n")
    }
    if fact == "k3s-endpoint-request" {
      let result = endpointIsDown || endpointLacksEtcd ? "failed\n" : "served\n"
      return FactAnswer(status: 0, output: host.profile == "server" ? result : "")
    }
    if fact == "k3s-copied-snapshot" {
      if snapshot?[0] == "unread" { return FactAnswer(status: 0, output: "unread\n") }
      let failed = snapshot?.dropFirst(2).first.map { "failed \($0) Access Denied.\n" } ?? ""
      return FactAnswer(status: 0, output: "saved \(snapshot?[0] ?? "")\n\(failed)")
    }
    let own = folder.appending(path: "facts/\(host.name)/\(fact).txt")
    let shared = Self.root.appending(path: "hosts/\(host.profile)/\(fact).txt")
    let isOwn = FileManager.default.fileExists(atPath: own.path)
    let text = try String(contentsOf: isOwn ? own : shared, encoding: .utf8)
    let leader = hosts.first { $0.isServer && $0.profile != "silent" }
    let values = [
      "version": Self.release, "ca": Self.ca, "served": endpointProbeRows, "nodes": nodeRows,
      "api": apiResponse,
      "leader": host.name == leader?.name ? "1" : "0", "lock": lockOutput(host.name.rawValue),
    ]
    var output = values.reduce(text) { $0.replacingOccurrences(of: "{\($1.key)}", with: $1.value) }
    // A server's state includes etcd's metrics, which the fixtures keep in their own file.
    if fact == "k3s-state", host.isServer { output += try answer("etcd-metrics", of: host).output }
    return FactAnswer(status: 0, output: output)
  }

  private var endpointProbeRows: String {
    let own = hosts.filter(\.isServer).map { host in
      "\(host.address):6443 \(host.profile == "server" ? Self.ca : "nothing")"
    }
    let isUp = !endpointIsDown && hosts.contains { $0.profile == "server" }
    return (own + [endpoint.map { "\($0):6443 \(isUp ? Self.ca : "nothing")" }].compactMap(\.self))
      .joined(separator: "\n")
  }

  private func lockOutput(_ host: String) -> String {
    guard let words = locks[host] else { return "helix-lock seen free" }
    let times = words[3...].map { $0.replacingOccurrences(of: "=", with: " ") }
    return
      ([
        "helix-lock seen \(words[0])", "number \(words[1])", "run run-\(words[1])",
        "user \(words[2])", "host laptop", "pid 4711", "command apply",
        "started 2026-11-21T05:45:32Z", "process elsewhere", "ttl 60", "boot boot-1",
      ] + times).joined(separator: "\n")
  }

  private var members: [(name: String, isServer: Bool, words: [String])] {
    let known = hosts.filter { $0.profile != "fresh" && nodes[$0.name.rawValue] != ["absent"] }.map
    { host in
      (host.name.rawValue, host.isServer, nodes[host.name.rawValue] ?? [])
    }
    let names = Set(hosts.map(\.name.rawValue))
    let others = nodes.filter { !names.contains($0.key) }.map { name, words in
      (name, !words.contains("agent"), words)
    }
    return (known + others).sorted { $0.0 < $1.0 }
  }

  private func k3sVersion(_ words: [String]) -> String {
    words.first { $0.hasPrefix("release=") }.map { String($0.dropFirst(8)) } ?? Self.release
  }

  private func optionValue(_ key: String, _ words: [String]) -> String {
    words.first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) } ?? ""
  }

  private var nodeRows: String {
    members.map { name, isServer, words in
      let ready = words.contains("NodeStatusUnknown") ? "Unknown" : "False"
      return [
        "node", name, "machine-\(name)", k3sVersion(words),
        words.contains("not-ready") ? ready : "True",
        isServer && !words.contains("sqlite")
          ? (words.contains("learner") ? "False:MemberIsLearner" : "True:MemberNotLearner") : ":",
        "", "", optionValue("pool=", words), "", optionValue("turn=", words),
        optionValue("owes=", words),
        optionValue("keys=", words),
      ].joined(separator: "\t")
    }.joined(separator: "\n")
  }

  private var apiResponse: String {
    let rows = members.map { name, isServer, words in
      let note = words.first { $0.hasPrefix("note=") }.map { String($0.dropFirst(5)) } ?? ""
      let why =
        words.contains("not-ready") ? Array(words.drop { $0 != "not-ready" }.dropFirst()) : []
      let hashes = (completedPlanHashes[name] ?? []).map {
        $0.replacingOccurrences(of: "=", with: ":") + " "
      }
      return [
        "node", isServer ? "server" : "agent", name, words.contains("cordoned") ? "true" : "",
        hashes.joined(), note, "False", "False", "False", "False", why.first ?? "KubeletReady",
        why.dropFirst().joined(separator: " "),
      ].joined(separator: "\t")
    }
    let plans = plans.map { plan in
      [
        "plan", plan[0], plan[1], plan[2], plan[2], plan[3],
        plan.dropFirst(4).joined(separator: " "), "True", "",
      ].joined(separator: "\t")
    }
    let pods = pods.map { (["pod"] + $0).joined(separator: "\t") }
    return
      (["answered objects"] + rows + plans + pods + extraRows
      + ["answered pods", "pods \(pods.count)"]).joined(separator: "\n")
  }
}
