import HelixModel
import HelixPlan
import HelixSecrets
import HelixSystem

/// The recorded facts of a running cluster with three servers, extended to any number of agents.
struct RunningCluster {
  private let recorded: Observation
  /// The facts of worker-1, from which every agent is copied.
  private let agent: [FactID: FactAnswer]
  private let version: String
  private let machineID: String
  private let tokenFingerprint: String

  /// Returns nil if k3s is not installed on the recorded hosts.
  init?(_ recorded: Observation) {
    guard case .answered(let agent) = recorded.hosts["worker-1"] else { return nil }
    func value(_ word: String, in fact: FactID) -> String? {
      let lines = agent[fact]?.output.split(separator: "\n") ?? []
      return lines.first { $0.hasPrefix("\(word) ") }.map { String($0.dropFirst(word.count + 1)) }
    }
    guard let version = value("version", in: "k3s-binary"),
      let machineID = value("machine-id", in: "k3s-machine"),
      let tokenFingerprint = value("token-password", in: "k3s-token")
    else { return nil }
    self.recorded = recorded
    self.agent = agent
    self.version = version
    self.machineID = machineID
    self.tokenFingerprint = tokenFingerprint
  }

  /// The recorded cluster's cluster.yaml, with `max-pods` added.
  var clusterFile: String {
    """
    cluster: helix
    k3s:
      version: \(version)
      servers: master
      agents: worker
      endpoint: 10.77.0.10
      token: { secret: k3s-token }
      config:
        kubelet-arg: [image-gc-high-threshold=55, image-gc-low-threshold=50, max-pods=200]
      server-config:
        disable: [traefik, servicelb]
        secrets-encryption: true
        tls-san: [10.77.0.10]
    """
  }

  func observation(agentAddresses: [String]) -> Observation {
    let token = KeyedFingerprinter.placeholder.fingerprint(ofValue: Array("benchmark".utf8))
    func edit(_ answers: [FactID: FactAnswer], _ transform: (String) -> String)
      -> Observation.HostAnswers
    {
      .answered(
        answers.mapValues {
          FactAnswer(
            status: $0.status, output: transform($0.output.replacing(tokenFingerprint, with: token))
          )
        })
    }
    var hosts: [HostName: Observation.HostAnswers] = [:]
    for (host, answers) in recorded.hosts where !host.rawValue.hasPrefix("worker-") {
      guard case .answered(let answers) = answers else { continue }
      hosts[host] = edit(answers) { listingAgents(at: agentAddresses, in: $0) }
    }
    for (index, address) in agentAddresses.enumerated() {
      hosts[HostName("worker-\(index + 1)")] = edit(agent) { copy($0, index + 1, at: address) }
    }
    return Observation(hosts: hosts, checksums: recorded.checksums)
  }

  /// Replaces the recorded agents in a list of nodes.
  private func listingAgents(at addresses: [String], in output: String) -> String {
    output.split(separator: "\n", omittingEmptySubsequences: false).flatMap { line -> [String] in
      guard line.hasPrefix("node\tworker-") else { return [String(line)] }
      guard line.hasPrefix("node\tworker-1\t") else { return [] }
      return addresses.enumerated().map { copy(String(line), $0 + 1, at: $1) }
    }.joined(separator: "\n")
  }

  /// Rewrites text about worker-1 for another agent.
  private func copy(_ text: String, _ number: Int, at address: String) -> String {
    let hex = String(number, radix: 16)
    let copied = text.replacing("worker-1", with: "worker-\(number)")
      .replacing("10.77.0.21", with: address)
      .replacing(machineID, with: String(repeating: "0", count: 32 - hex.count) + hex)
    guard let old = contentDigest(text), let new = contentDigest(copied) else { return copied }
    return copied.replacing(old, with: new)
  }

  /// Returns the SHA-256 of the content in a file's fact, which follows an empty line.
  private func contentDigest(_ output: String) -> String? {
    output.firstRange(of: "\n\n").map { sha256(of: Array(output[$0.upperBound...].utf8)) }
  }
}
