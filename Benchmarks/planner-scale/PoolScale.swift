import Foundation
import HelixApp
import HelixCLI
import HelixModel
import HelixPlan
import HelixSecrets
import RecordedHosts

/// Compares the planning time for a pool of 500 machines with that for a pool of 50.
///
/// The facts were recorded for playbooks/linode.yaml on a cluster with one machine, which is replicated under
/// different names.
enum PoolScale {
  private static let rounds = 9

  /// Returns the ratio of the two times, using the fastest of several rounds because the machine may be busy.
  static func measure(_ recorded: Observation) throws -> Double {
    let example = RecordedInventory(hosts: 5, recorded: Observation(), playbooks: "playbooks")
    var fastest: [Int: Double] = [:]
    for _ in 0..<rounds {
      for count in [50, 500] {
        let inventory = PoolInventory(machines: count, project: example)
        let observation = replicate(recorded, machines: count)
        let start = clock()
        let project = try Project.load(
          PlanRequest(inventory: "inventory", playbooks: ["playbooks/linode.yaml"]),
          catalogue: .all,
          reader: inventory)
        let plan = try Planner.plan(
          project.desired, observation: observation, fingerprints: example.fingerprints)
        let text = PlanText().render(plan, hostCount: project.hosts.count)
        let seconds = Double(clock() - start) / Double(CLOCKS_PER_SEC)
        guard text.contains("\(count) -> \(count - 1)") else { throw Diagnostic(text) }
        fastest[count] = min(fastest[count] ?? .infinity, seconds)
      }
    }
    return (fastest[500] ?? 0) / (fastest[50] ?? 1)
  }

  /// Replicates the recorded machine; `machines` exceeds the pool's maximum by one, so the plan has a change.
  private static func replicate(_ recorded: Observation, machines: Int) -> Observation {
    var observation = recorded
    for (host, answers) in recorded.hosts {
      guard case .answered(var answers) = answers else { continue }
      // The recording is older than these facts. They describe a server without the autoscaler.
      answers[FactID("autoscaler")] = FactAnswer(
        status: 0, output: "machine x86_64\nglibc 2.41\nend\n")
      answers[FactID("linode-pool-record")] = FactAnswer(status: 0, output: #"record {"items":[]}"#)
      let nodes = /[^\n]*burst-1[^\n]*/
      let machine = /{[^{}]*"burst-1"[^{}]*}/
      for (id, pattern, separator) in [
        ("k3s-nodes", nodes, "\n"), ("linode-machines", machine, ","),
      ] {
        answers[FactID(id)]?.output.replace(pattern) { found in
          (1...machines).map { number in
            found.output.replacing("burst-1", with: "burst-\(number)")
              .replacing("linode://103", with: "linode://\(1000 + number)")
              .replacing("\"id\":103", with: "\"id\":\(1000 + number)")
          }.joined(separator: separator)
        }
      }
      observation.hosts[host] = .answered(answers)
    }
    return observation
  }
}

/// The example's pool, in a cluster of three servers and two agents.
private struct PoolInventory: SourceReader {
  let machines: Int
  let project: RecordedInventory

  func text(of path: String) throws(Diagnostic) -> String? {
    switch path {
    case "inventory/hosts.yaml": return hosts
    case "inventory/linode.yaml":
      let size = machines - 1
      return (try? String(contentsOfFile: "inventory/clouds/linode.yaml", encoding: .utf8))?
        .replacing("maximum: 5", with: "minimum: \(size)\n    maximum: \(size)")
    default: return project.text(of: path)
    }
  }

  func names(in folder: String) -> [String]? {
    folder == "inventory" ? ["cluster.yaml", "hosts.yaml", "linode.yaml"] : nil
  }

  private var hosts: String {
    let lines = [("master", 3, 10), ("worker", 2, 20)].map { group, count, first in
      let hosts = (1...count).map { "\(group)-\($0): { ansible_host: 10.77.0.\(first + $0) }" }
      return "    \(group): { hosts: { \(hosts.joined(separator: ", ")) } }\n"
    }
    return "all:\n  children:\n" + lines.joined()
  }
}
