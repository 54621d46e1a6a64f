@testable import HelixAdoption
import HelixApp
import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

/// The facts that `init` reads from a host on which another tool has installed k3s.
struct ObservedHost {
  var name: HostName
  var hostname: String
  /// The words after `k3s` in the unit's command line; empty for a host without k3s.
  var command: [String]
  var environment: [String] = []
  var config: String?
  var version = "v1.31.12+k3s1"
  var addresses = ""
  var machineID: String?
  /// The Kubernetes node name; nil means the lowercase hostname.
  var node: String?
  /// Additional output lines for the facts `K3sHostState` and `NodeFiles`.
  var state: [String] = []
  var files: [String] = []
  var reportsState = true

  init(_ name: HostName, hostname: String? = nil, _ command: String) {
    self.name = name
    self.hostname = hostname ?? name.rawValue
    self.command = command.split(separator: " ").map(String.init)
  }

  func with(_ change: (inout ObservedHost) -> Void) -> ObservedHost {
    var host = self
    change(&host)
    return host
  }

  fileprivate var nodeLine: String {
    "node\t\(node ?? hostname.lowercased())\t\(machineID ?? "id-\(name)")\t\(version)\tTrue\t"
  }

  fileprivate func answers(nodes: [String]) -> [FactID: FactAnswer] {
    let role: K3sNodeRole = command.first == "server" ? .server : .agent
    let unit = command.isEmpty ? "unit k3s inactive" : "unit \(role.service) active enabled"
    let configLines = config.map { text in
      ["mode 644 root"] + text.split(separator: "\n").map { "|\($0)" } + ["end"]
    }
    let unitLines =
      (["/usr/local/bin/k3s"] + command).map { "argument \($0)" }
      + environment.map { "export \($0)" } + ["end"]
    let machine = [
      "machine x86_64", "machine-id \(machineID ?? "id-\(name)")", "hostname \(hostname)",
      "addresses \(addresses)",
    ]
    let outputs: [(FactRequest, [String])] = [
      (K3sHostState.fact.request, reportsState ? state + [unit, "\(role.rawValue)-ca abc"] : []),
      (MachineFacts.fact.request, machine),
      (InstalledBinary.fact.request, ["sha256 0", "version v1.31.13+k3s1"]),
      (InstalledConfig.unredactedFact.request, configLines ?? ["absent"]),
      (InstalledUnit.unredactedFact(role).request, unitLines),
      (NodeFiles.fact(role, .standard).request, files + ["token canary-token", "end"]),
      (NodeList.fact.request, nodes + ["answered"]),
    ]
    return Dictionary(
      uniqueKeysWithValues: outputs.map { request, lines in
        (request.id, FactAnswer(status: 0, output: lines.map { "\($0)\n" }.joined()))
      })
  }
}

/// The cluster that `init` generates from observed hosts, validated by parsing the generated files.
struct ObservedCluster {
  let description: ClusterDescription
  let clusterFile: String
  let cluster: K3sCluster

  var notes: [String] { description.notes.map(\.summary) }
  var hostVariables: [String] { description.hostVariables.map { "\($0.host) \($0.inlineText)" } }
  var secrets: [String] {
    description.secrets.map {
      "\($0.key.rawValue)=\(String(decoding: $0.value.reveal(), as: UTF8.self))"
    }
    .sorted()
  }

  /// Generates the cluster from an INI inventory.
  ///
  /// Inventory hosts missing from `hosts` are treated as unreachable.
  init(inventory text: String, _ hosts: [ObservedHost]) throws {
    let directory = try ScratchFolder()
    try directory.write(text + "\n", to: "hosts.ini")
    let read = { try Project.inventory(directory.path, reader: DiskSourceReader()) }
    let nodes = hosts.filter { !$0.command.isEmpty }.map(\.nodeLine)
    var observation = Observation()
    for host in hosts { observation.hosts[host.name] = .answered(host.answers(nodes: nodes)) }
    let description = ClusterDescription(try RunningCluster(try read(), observation))
    self.description = description
    clusterFile = description.clusterFile(named: "home", playbook: "playbooks/helix-home.yaml")
    try directory.write(clusterFile, to: "cluster.yaml")
    for variable in description.hostVariables {
      try directory.write(variable.text, to: "host_vars/\(variable.host).yaml")
    }
    let inventory = try read()
    cluster = try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
    let visible = [clusterFile, "\(description.notes)"] + description.hostVariables.map(\.text)
    #expect(!visible.joined().contains("canary"))
  }
}
