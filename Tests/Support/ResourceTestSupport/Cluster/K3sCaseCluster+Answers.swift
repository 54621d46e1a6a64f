import Foundation
@testable import HelixApp
@testable import HelixK3s
@testable import HelixLinode
import HelixLinodeAPI
@testable import HelixManifests
import HelixModel
import HelixOSUpdate
import HelixPlan
import HelixSpec

extension K3sCaseCluster {
  /// Returns an answer to every required fact, from `override` or else from the host's profile.
  func observation(override: (HostName, FactID) -> String?) throws -> Observation {
    let desiredState = try desired(hosts: hosts.map(\.name))
    var observation = Observation(identities: identities)
    for (host, requests) in desiredState.requiredFacts {
      if host == .linode {
        observation.hosts[host] = try answers(ofLinode: requests)
        continue
      }
      if hosts.first(where: { $0.name == host })?.profile == "silent" {
        observation.hosts[host] = .unreachable(
          Diagnostic("\(host) does not answer", reason: "no route to host"))
        continue
      }
      let answers = try requests.map { request in
        (request.id, try answer(request.id, on: host, override))
      }
      observation.hosts[host] = .answered(Dictionary(uniqueKeysWithValues: answers))
    }
    for (host, requests) in desiredState.followUpFacts(
      observation, fingerprints: PlainFingerprints())
    {
      let answers = try requests.map { ($0.id, try answer($0.id, on: host, override)) }
      observation.merge(
        Observation(hosts: [host: .answered(Dictionary(uniqueKeysWithValues: answers))]))
    }
    return observation
  }

  /// Returns the desired state for `operation` if it is set.
  ///
  /// Otherwise, the roles implied by the cluster definition are applied to `hosts`.
  func desired(hosts: [HostName]) throws -> DesiredState {
    if let operation {
      return DesiredState(stages: [
        try Catalogue.core.addingLinode().stage("k3s", of: operation, inventory)
      ])
    }
    let role =
      !pools.isEmpty
      ? LinodePoolRole.role.name : osUpdate == nil ? K3sRole.role.name : RolloutUpdateRole.role.name
    let roles =
      [role] + (bootstrap == nil ? [] : [SOPSAgeRole.role.name])
      + (objects == nil ? [] : [ManifestsRole.role.name])
    let items = try roles.map { role in
      let call = RoleCall(
        role: role, hosts: hosts, earlier: role == roles[0] ? [:] : [roles[0]: hosts],
        given: additionalRoles.union(roles), location: placeholderLocation)
      return Stage.Item(
        resources: try Catalogue.core.addingLinode().resources(for: call, inventory: inventory))
    }
    return DesiredState(stages: [Stage(title: "k3s", items: items)])
  }

  /// Returns fake Linode API responses.
  ///
  /// Instances have the current template digest by default.
  private func answers(ofLinode requests: [FactRequest]) throws -> Observation.HostAnswers {
    guard !isLinodeUnreachable else {
      return .unreachable(Diagnostic("Linode's API does not answer", reason: "timed out"))
    }
    let answers = try requests.map { request -> (FactID, FactAnswer) in
      let text =
        switch LinodeQuery(request.command) {
        case .machines: try json(["machines": machines.map(parseMachine)])
        case .type(let type, _):
          try json(LinodeType(id: type, price: 7500, memory: 1024, disk: 25600, cores: 1))
        case .image: try json(["support": imageSupport])
        case .region: try json(["exists": hasRegion])
        case .firewall:
          #"{"networks":["192.0.2.11/32","203.0.113.0/24"],"disabled":\#(firewallIsDisabled)}"#
        case nil: ""
        }
      return (request.id, FactAnswer(status: 0, output: text))
    }
    return .answered(Dictionary(uniqueKeysWithValues: answers))
  }

  private func json(_ value: some Encodable) throws -> String {
    String(decoding: try JSONEncoder().encode(value), as: UTF8.self)
  }

  private func parseMachine(_ words: [String]) -> LinodeMachine {
    let mark = words.contains("other") ? "another" : LinodeMachine.caHashPrefix(Self.ca)
    let digest = words.first { $0.hasPrefix("template=") }?.replacing("template=", with: "")
    return LinodeMachine(
      id: Int(words[0]) ?? 0, name: words[1],
      pool: words[1].split(separator: "-").dropLast().joined(separator: "."),
      cluster: mark, template: words.contains("old") ? "old" : digest ?? Self.templateDigest,
      status: words.first { $0 == "deleting" || $0 == "offline" } ?? "running",
      created: Self.now - (Int(words[2]) ?? 0), lifetime: words.contains("expires") ? 3300 : nil)
  }

  /// The current Unix time on the servers.
  private static let now = 1_700_000_000
  /// The digest of the pools' current machine template.
  private static let templateDigest = "763d618a309fb04e"

  private func answer(
    _ fact: FactID, on host: HostName, _ override: (HostName, FactID) -> String?
  ) throws -> FactAnswer {
    let profile = hosts.first { $0.name == host }?.profile ?? "controller"
    let name = fact.rawValue.split(separator: ":").first.map(String.init) ?? ""
    let full = String(fact.rawValue.map { ":/".contains($0) ? "-" : $0 })
    let own = fixtureDirectory(of: "ResourceTestSupport").appending(
      path: "k3s-hosts/\(profile)/\(name).txt")
    let shared = fixtureDirectory(of: "ResourceTestSupport").appending(
      path: "k3s-hosts/every/\(name).txt")
    let text =
      try override(host, FactID(full)) ?? override(host, FactID(name))
      ?? (try? String(contentsOf: own, encoding: .utf8))
      ?? String(contentsOf: shared, encoding: .utf8)
    return FactAnswer(status: 0, output: expandingPlaceholders(text, for: host))
  }

  private func expandingPlaceholders(_ text: String, for name: HostName) -> String {
    guard text.contains("{") else { return text }
    let host = hosts.first { $0.name == name }
    let role: K3sNodeRole = host?.isServer ?? true ? .server : .agent
    var values: [String: String] = [
      "name": host?.nodeName ?? name.rawValue, "address": host?.address ?? "",
      "machine-id": Self.machineID(name),
      "version": installedVersion ?? version, "ca": Self.ca, "registries": registriesFingerprint,
      "service": role.service, "role": role.rawValue,
      "served": endpointRows, "endpoint": endpoint ?? "",
      "server": hosts.first(where: \.isServer)?.inventoryAddress ?? "",
      "addresses": host.map { [$0.address] + $0.otherAddresses }?.joined(separator: " ") ?? "",
    ]
    // These values have a row for every host, so they are computed only when needed.
    if text.contains("{nodes}") { values["nodes"] = nodeRows }
    if text.contains("{marks}") { values["marks"] = labelAndTaintRows }
    let text = values.reduce(text) { $0.replacingBytes("{\($1.key)}", with: $1.value) }
    return text.contains("{unit}") || text.contains("{killall}")
      ? expandingUnitPlaceholders(text, role) : text
  }

  private func expandingUnitPlaceholders(_ text: String, _ role: K3sNodeRole) -> String {
    let digest = { (text: String) in PlainFingerprints().digest(of: text) }
    let unit = NodeScripts.unit(role).split(separator: "\n", omittingEmptySubsequences: false)
      .dropLast().map { "|\($0)" }.joined(separator: "\n")
    let values: [String: String] = [
      "unit": unit, "killall": "\(K3sPaths.killScript) \(digest(NodeScripts.kill))",
      "uninstall": "\(K3sPaths.uninstallScript(role)) \(digest(NodeScripts.uninstall(role)))",
    ]
    return values.reduce(text) { $0.replacingBytes("{\($1.key)}", with: $1.value) }
  }

  static let ca = String(repeating: "ca01", count: 16)

  static func machineID(_ host: HostName) -> String {
    let digits = PlainFingerprints().digest(of: host.rawValue)
    return String((digits + digits).prefix(32))
  }

  private var runningServers: [CaseHost] {
    hosts.filter { ["server", "installed"].contains($0.profile) }
  }

  private var endpointRows: String {
    let own = hosts.filter(\.isServer).map { host in
      let isRunning = runningServers.contains { $0.name == host.name }
      return "\(host.inventoryAddress):6443 \(isRunning ? Self.ca : "nothing")"
    }
    let endpointRow = endpoint.map { "\($0):6443 \(runningServers.isEmpty ? "nothing" : Self.ca)" }
    return (own + [endpointRow].compactMap(\.self)).joined(separator: "\n")
  }

  /// The state keywords of each node, by name.
  ///
  /// Cluster members are ready by default. A `node` line overrides the state, with `waiting` meaning NotReady.
  private var knownNodes: [String: [String]] {
    var rows: [String: [String]] = [:]
    for host in hosts where ["server", "agent", "installed"].contains(host.profile) {
      rows[host.nodeName] = ["ready"] + (host.isServer ? ["voter"] : [])
    }
    for (name, words) in nodes { rows[name] = words.contains("gone") ? nil : words }
    return rows
  }

  /// A row for each node with the labels and taints from its `marks` line.
  ///
  /// Built-in k3s labels and taints are omitted.
  private var labelAndTaintRows: String {
    knownNodes.keys.sorted().map { name in
      let fields = labelsAndTaints[name] ?? ["-", "{}", "[]"]
      let known = fields[0] == "-" ? "" : fields[0]
      let taints = fields[2] == "[]" ? "" : fields[2]
      return ["node", name, known, fields[1], taints].joined(separator: "\t")
    }.joined(separator: "\n")
  }

  private var nodeRows: String {
    knownNodes.sorted { $0.key < $1.key }.map { name, words in
      let machine = words.first { $0.hasPrefix("machine=") }.map { String($0.dropFirst(8)) }
      let unready = words.contains("waiting") ? "False" : "Unknown"
      let ready = words.contains("ready") ? "True" : unready
      let etcd = [
        "voter": "True:MemberNotLearner", "learner": "False:MemberIsLearner",
        "unhealthy": "False:Unhealthy",
      ]
      let voter = words.compactMap { etcd[$0] }.first ?? ":"
      let release = words.first { $0.hasPrefix("runs=") }.map { String($0.dropFirst(5)) }
      let value = { (key: String) in
        words.first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) }
      }
      let cordon = value("for=")
      let host = hosts.first { $0.nodeName == name }
      let address = value("ip=") ?? host?.address ?? ""
      return [
        "node", name, machine ?? Self.machineID(host?.name ?? HostName(name)),
        release ?? installedVersion ?? version, ready,
        voter, words.contains("cordoned") || cordon != nil ? "true" : "", cordon ?? "",
        value("pool=") ?? "", value("provider=") ?? "", value("turn=") ?? "",
        words.contains("owed") ? "owed" : "", value("keys=") ?? "", address, value("args=") ?? "",
      ].joined(separator: "\t")
    }.joined(separator: "\n")
  }
}
