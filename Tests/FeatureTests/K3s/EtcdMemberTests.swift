import HelixModel
import HelixPlan
import Testing

@testable import HelixK3s

@Suite("etcd membership as k3s reports it")
struct EtcdMemberTests {
  /// Conditions as people have pasted them, with what they mean for the majority.
  @Test(
    "a member that does not answer counts for the majority, and one that left does not",
    arguments: [
      // rke2 and k3s share the code: rancher's forum, 2025-05, of two servers of one cluster.
      ("False:NotAMember", nil), ("True:MemberNotLearner", .voter(answers: true)),
      // k3s pkg/etcd/etcd.go, setEtcdStatusCondition.
      ("False:Unhealthy", .voter(answers: false)), ("False:MemberIsLearner", .learner),
      // An agent has no such condition.
      (":", nil), ("", nil),
    ] as [(String, EtcdMember?)])
  func conditions(cell: String, member: EtcdMember?) {
    #expect(EtcdMember(cell: cell) == member)
  }

  @Test("a server that is said to vote and whose kubelet is silent gives no vote")
  func deadServer() throws {
    // k3s v1.31.13: a server whose k3s had ended nine hours before.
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
