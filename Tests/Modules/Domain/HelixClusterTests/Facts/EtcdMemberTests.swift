import HelixCluster
import HelixModel
import HelixPlan
import Testing

@Suite("etcd membership as k3s reports it")
struct EtcdMemberTests {
  /// Each argument is a real `EtcdIsVoter` condition and the expected membership.
  @Test(
    "an unhealthy member counts toward quorum size, but a removed member does not",
    arguments: [
      // From two servers of one cluster (Rancher forum, 2025-05); RKE2 and k3s share this code.
      ("False:NotAMember", nil), ("True:MemberNotLearner", .voter(answers: true)),
      // k3s pkg/etcd/etcd.go, setEtcdStatusCondition.
      ("False:Unhealthy", .voter(answers: false)), ("False:MemberIsLearner", .learner),
      // Agents have no `EtcdIsVoter` condition.
      (":", nil), ("", nil),
    ] as [(String, EtcdMember?)])
  func conditions(cell: String, member: EtcdMember?) {
    #expect(EtcdMember(cell: cell) == member)
  }

  @Test("a voting member whose kubelet status is unknown is marked as not reporting")
  func deadServer() throws {
    // Observed with k3s v1.31.13, nine hours after k3s exited on a server.
    let rows = """
      node\tserver-1\tid1\tv1.31.13+k3s1\tTrue\tTrue:MemberNotLearner\t\t
      node\tserver-2\tid2\tv1.31.13+k3s1\tUnknown\tTrue:MemberNotLearner\t\t
      node\tserver-3\tid3\tv1.31.13+k3s1\tTrue\tFalse:Unhealthy\t\t
      answered
      """
    let nodes = try #require(try NodeList.fact.parse(FactAnswer(status: 0, output: rows))).nodes
    #expect(nodes.filter { $0.value.isVoter == true }.count == 3)
    #expect(nodes.filter { $0.value.isReporting }.keys.sorted() == ["server-1", "server-3"])
  }
}
