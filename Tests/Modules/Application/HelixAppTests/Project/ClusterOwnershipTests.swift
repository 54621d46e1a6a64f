import HelixCluster
import HelixModel
import HelixPlan
import Testing

@testable import HelixApp
@testable import HelixRun

@Suite("servers of another cluster")
struct ClusterOwnershipTests {
  private func severity(
    _ history: [String], hasOtherToken: Bool, next file: String? = nil
  ) -> Diagnostic.Severity? {
    ClusterOwnership(
      name: "prod", server: "a", hasOtherToken: hasOtherToken, recordedNames: history,
      otherNames: ["stag"], alternativeFile: file
    ).problem?.severity
  }

  @Test("refuses a copied directory that still lists the original's servers")
  func copiedDirectory() {
    #expect(severity(["stag"], hasOtherToken: false) == .error)
  }

  private func run(of cluster: String) -> RunExcerpt {
    var start = Event.RunStarted(
      changes: [:], steps: 1, parallelism: 1, user: "alice", hosts: ["a"], overview: nil)
    start.cluster = cluster
    return RunExcerpt(started: "1", events: [.runStarted(start)])
  }

  private func isRefused(_ runs: [RunExcerpt]?, problems: [Diagnostic] = []) -> Bool {
    let history = ClusterHistory.Contents(runs: runs, problems: problems)
    return ClusterOwnership.problem(in: history, on: "a", name: "prod", otherNames: ["stag"]) != nil
  }

  @Test("a run that does not read the servers' k3s state does not claim them")
  func hostPlays() {
    let facts: [HostName: [FactRequest]] = [
      "a": [MachineFacts.fact.request], "b": [K3sHostState.fact.request],
    ]
    #expect(!ClusterOwnership.readsToken(on: ["a"], reading: facts))
    #expect(ClusterOwnership.readsToken(on: ["a", "b"], reading: facts))
    var unchecked = run(of: "prod")
    unchecked.removeClusterName()
    #expect(isRefused([run(of: "stag"), unchecked]))
  }

  @Test("warns about a new node that a cluster with another name declares")
  func claimedHost() {
    let warnings = ClusterOwnership.claimWarnings(
      for: ["a": "10.0.0.1", "b": "10.0.0.2"], of: "prod",
      others: [(name: "prod", addresses: ["10.0.0.1"]), (name: "stag", addresses: ["10.0.0.2"])])
    #expect(
      warnings.map(\.summary) == [
        "b has the address 10.0.0.2, which is also a node of cluster stag"
      ])
    #expect(warnings.map(\.severity) == [.warning])
  }

  @Test("refuses a failover only on certain evidence")
  func failover() {
    #expect(isRefused([run(of: "stag")]))
    #expect(!isRefused([run(of: "prod"), run(of: "stag")]))
    #expect(!isRefused([run(of: "old")]))
    #expect(!isRefused(nil))
    #expect(!isRefused([run(of: "stag")], problems: [Diagnostic("skipped invalid entries")]))
  }

  @Test("allows a rename and a token rotation")
  func ownCluster() {
    #expect(severity(["old"], hasOtherToken: false, next: "b") == nil)
    #expect(severity(["prod", "stag"], hasOtherToken: true, next: "b") == nil)
    #expect(severity([], hasOtherToken: true) == .warning)
  }

  @Test(
    "a removal needs the token, the history of a cluster whose token is unknown, or a run of this project",
    arguments: [
      ("other", [], false, true), ("other", ["prod"], false, true),
      ("other", ["prod"], true, false),
      ("unknown", [], false, true), ("unknown", ["prod"], false, false), ("same", [], false, false),
    ] as [(String, [String], Bool, Bool)])
  func removal(token: String, history: [String], hasOwnRun: Bool, isRefused: Bool) {
    let error = ClusterOwnership(
      name: "prod", server: "a", hasOtherToken: token == "other", recordedNames: history,
      otherNames: [],
      alternativeFile: nil
    ).unprovenOwnerError(isTokenKnown: token != "unknown", hasOwnRun: hasOwnRun)
    #expect((error != nil) == isRefused)
  }
}
