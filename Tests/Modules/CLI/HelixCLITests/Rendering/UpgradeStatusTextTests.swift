import Foundation
import HelixModel
import HelixPlan
import HelixSpec
import Testing

@testable import HelixCLI
@testable import HelixUpgradeController

@Suite("upgrade status as text")
struct UpgradeStatusTextTests {
  private static let place = SourceLocation(file: "inventory/cluster.yaml", line: 3, column: 12)

  /// Returns the status of an upgraded server and an agent that is not upgraded yet.
  private func status() throws -> UpgradeStatus {
    let host = HostName("master-1")
    let located = { (text: String) in Located(text, at: Self.place) }
    let version = try #require(K3sVersion("v1.29.15+k3s1"))
    let spec = ClusterSpec(
      name: located("helix"),
      k3s: K3sSpec(
        version: Located(version, at: Self.place), servers: [host], agents: [],
        endpoint: nil, token: Located(SecretName("k3s-token"), at: Self.place)),
      location: Self.place)
    let inventory = Inventory(
      hosts: [
        Host(
          name: host, connection: Connection(address: "192.0.2.11"), groups: [],
          variables: Mapping(), location: Self.place)
      ], groups: [], cluster: spec)
    let server =
      #"{"kubernetes.io/hostname":"master-1","node-role.kubernetes.io/control-plane":"true"}"#
    let answer = """
      node master-1\tv1.29.15+k3s1\tTrue\tTrue\t\t\(server)\t\t\t\t
      node worker-1\tv1.29.1+k3s2\tTrue\t\ttrue\t{"kubernetes.io/hostname":"worker-1"}\t\t\t\t
      whole
      """
    let answers = UpgradeStatus.requests.map { ($0.id, FactAnswer(status: 0, output: answer)) }
    let read = try UpgradeStatus.read(
      Observation(hosts: [host: .answered(Dictionary(uniqueKeysWithValues: answers))]),
      inventory: inventory)
    guard case .answered(let status) = read else { throw Diagnostic("no server responded") }
    return status
  }

  @Test("--watch polls until the upgrade completes, even if it is stuck or no server responds")
  func watchPollsUntilComplete() async throws {
    var stuck = try status()
    stuck.state = .stuck
    var done = stuck
    done.state = .done
    let failures = ["timed out", "refused"].map {
      UpgradeStatus.Answer.unavailable(Diagnostic("no server answers", reason: $0))
    }
    let answers = [failures[0], .answered(stuck), .answered(stuck)] + failures + [.answered(done)]
    var remaining = answers
    var shown: [UpgradeStatus.Answer] = []
    let last = try await UpgradeWatch(
      fetchStatus: { remaining.removeFirst() }, show: { shown.append($0) }, pause: {}
    ).run()
    #expect(last == done)
    #expect(shown == [failures[0], .answered(stuck), failures[0], .answered(done)])
  }

  @Test("reports an upgrade as not started if no node is upgraded yet")
  func notStarted() throws {
    var status = try status()
    status.nodes.removeFirst()
    let text = UpgradeStatusText().render(status)
    #expect(text.hasSuffix("\nNot started. 0 of 1 nodes run v1.29.15+k3s1.\n"), "\(text)")
  }

  @Test("renders a row for each node, and a summary")
  func table() throws {
    #expect(
      UpgradeStatusText().render(try status()) == """
        NODE      ROLE    FROM           TO             READY  CORDONED    PLAN     JOB  REASON
        master-1  server  v1.29.15+k3s1  -              yes    -           -        -    -
        worker-1  agent   v1.29.1+k3s2   v1.29.15+k3s1  yes    externally  waiting  -    -

        In progress. 1 of 2 nodes run v1.29.15+k3s1.

        """)
  }
}
