import Foundation
import HelixModel
package import HelixPlan
package import HelixSecrets

/// A generated inventory of any size for this repository's playbooks, with facts for its hosts.
///
/// The facts are copied from one recorded server and one recorded agent, with each host's own name and machine ID.
/// If the recorded hosts run k3s, cluster.yaml has another kubelet argument, so the plan restarts every node.
package struct RecordedInventory: SourceReader {
  /// The number of servers: one, or three to tolerate a failure.
  private let servers: Int
  private let agents: Int
  private let recorded: Observation
  private let playbooks: String
  private let running: RunningCluster?

  package init(hosts: Int, recorded: Observation, playbooks: String) {
    servers = hosts < 3 ? 1 : 3
    agents = hosts - servers
    self.recorded = recorded
    self.playbooks = playbooks
    running = RunningCluster(recorded)
  }

  package var fingerprints: KeyedFingerprinter { .placeholder }

  package var observation: Observation {
    if let running {
      return running.observation(agentAddresses: (0..<agents).map { address(servers + $0 + 1) })
    }
    var answers: [HostName: Observation.HostAnswers] = [:]
    for number in 1...servers {
      answers[HostName("master-\(number)")] = copyFacts("master-1", as: "master-\(number)", number)
    }
    for number in 0..<agents {
      let name = "worker-\(number + 1)"
      answers[HostName(name)] = copyFacts("worker-1", as: name, servers + number + 1)
    }
    answers[.controller] = recorded.hosts[.controller]
    return Observation(hosts: answers, checksums: recorded.checksums)
  }

  /// Returns a recorded host's facts with another host name and machine ID.
  private func copyFacts(_ host: HostName, as name: String, _ number: Int) -> Observation
    .HostAnswers?
  {
    guard case .answered(let answers) = recorded.hosts[host] else { return recorded.hosts[host] }
    let machine = answers[FactID("k3s-machine")]?.output ?? ""
    let id =
      machine.split(separator: "\n").first { $0.hasPrefix("machine-id ") }
      .map { $0.dropFirst("machine-id ".count) } ?? ""
    let hex = String(number, radix: 16)
    let ownID = String(repeating: "0", count: 32 - hex.count) + hex
    return .answered(
      answers.mapValues { answer in
        var output = answer.output.replacing(host.rawValue, with: name)
        if !id.isEmpty { output = output.replacing(id, with: ownID) }
        return FactAnswer(status: answer.status, output: output)
      })
  }

  package func text(of path: String) -> String? {
    switch path {
    case "inventory/hosts.yaml": hosts
    case "inventory/cluster.yaml": running?.clusterFile ?? cluster
    // The recordings have no facts for the example's other roles.
    case "playbooks/site.yaml": "[{ import_playbook: prepare.yaml }, { import_playbook: k3s.yaml }]"
    case "playbooks/k3s.yaml":
      "- { name: Install k3s, hosts: k3s_cluster, become: true, roles: [helix.infra.k3s] }"
    default:
      try? String(
        contentsOfFile: path.replacing("playbooks/", with: "\(playbooks)/", maxReplacements: 1),
        encoding: .utf8)
    }
  }

  package func names(in folder: String) -> [String]? {
    switch folder {
    case "inventory": ["cluster.yaml", "hosts.yaml"]
    case _ where folder.hasPrefix("playbooks"):
      try? FileManager.default.contentsOfDirectory(
        atPath: folder.replacing("playbooks", with: playbooks, maxReplacements: 1)
      ).sorted()
    default: nil
    }
  }

  private var hosts: String {
    var text =
      "all:\n  children:\n    k3s_cluster:\n      children:\n        master:\n          hosts:\n"
    for number in 1...servers {
      text += "            master-\(number): { ansible_host: \(address(number)) }\n"
    }
    text += "        worker:\n          hosts:\n"
    for number in 0..<agents {
      text +=
        "            worker-\(number + 1): { ansible_host: \(address(servers + number + 1)) }\n"
    }
    return text
  }

  /// Returns a host's address: servers keep their recorded addresses, and agents use separate networks.
  private func address(_ number: Int) -> String {
    number <= servers
      ? "10.77.0.\(10 + number)"
      : "10.\(80 + number / 62_500).\(number / 250 % 250).\(number % 250 + 1)"
  }

  private var cluster: String {
    // The default pod network has subnets for 256 nodes.
    let network = servers + agents > 256 ? "\n  server-config: { cluster-cidr: 10.128.0.0/10 }" : ""
    return """
      cluster: helix
      k3s:
        version: v1.29.1+k3s2
        servers: master
        agents: worker
        endpoint: 10.77.0.10
        token: { secret: k3s-token }\(network)
      """
  }
}

extension KeyedFingerprinter {
  /// A fingerprinter that needs no real secrets, for hosts that have none to compare.
  package static var placeholder: KeyedFingerprinter {
    KeyedFingerprinter(key: SecretValue("benchmark"), secrets: ConstantSecretStore())
  }
}

/// A secret store that returns the same value for every name.
private struct ConstantSecretStore: SecretStore {
  package func value(of name: SecretName) throws -> SecretValue { SecretValue("benchmark") }
}
